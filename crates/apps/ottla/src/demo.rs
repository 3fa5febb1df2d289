//! `--demo`: runs sample clients against the nodes of this process.

use ottla_cli::OwnCluster;
use ottla_server::Addresses;
use tokio::task::JoinHandle;

use crate::secure::AdminAccess;
use crate::urls;

/// The running clients. Dropping this stops them.
#[derive(Debug)]
pub(crate) struct Demo(JoinHandle<()>);

impl Demo {
    pub(crate) fn start(nodes: &[&Addresses], admin: Option<AdminAccess>) -> Self {
        let bootstrap = ottla_server::bootstrap_servers(nodes);
        let registry = urls::registry(nodes);

        let brokers = nodes.iter().filter_map(|node| node.kafka()).count();
        let properties = admin.map(|admin| admin.properties).unwrap_or_default();
        Self(tokio::spawn(async move {
            let cluster = OwnCluster { bootstrap: &bootstrap, properties: &properties, client_id: "ottla-demo" };
            let Err(error) = Box::pin(ottla_cli::run_demo(cluster, registry.as_deref(), brokers)).await;
            tracing::error!(%error, "Cannot start the demo clients");
        }))
    }
}

impl Drop for Demo {
    fn drop(&mut self) {
        self.0.abort();
    }
}
