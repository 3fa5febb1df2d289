//! `--demo`: runs sample clients against the nodes of this process.

use std::time::Duration;

use ottla_server::Addresses;
use tokio::sync::oneshot;
use tokio::task::JoinHandle;

use crate::banner::Banner;
use crate::secure::AdminAccess;
use crate::urls;

/// The banner appears after this time even if the clients are not running yet.
const BANNER_DELAY_MAX: Duration = Duration::from_secs(30);

/// The running clients. Dropping this stops them.
#[derive(Debug)]
pub(crate) struct Demo(JoinHandle<()>);

impl Demo {
    /// Starts the clients if `is_enabled`, and prints the banner. The banner waits for the clients, because the log
    /// lines about their topics and groups would scroll it away.
    pub(crate) fn start_if(
        is_enabled: bool,
        nodes: &[&Addresses],
        admin: Option<AdminAccess>,
        banner: Banner,
    ) -> Option<Self> {
        if !is_enabled {
            banner.print();
            return None;
        }
        let (bootstrap, registry) = (ottla_server::bootstrap_servers(nodes), urls::registry(nodes));
        let brokers = nodes.iter().filter_map(|node| node.kafka()).count();
        let properties = admin.map(|admin| admin.properties).unwrap_or_default();
        let (sender, running) = oneshot::channel();
        let clients = async move {
            let demo = ottla_cli::run_demo(&bootstrap, &properties, brokers, registry.as_deref(), sender);
            let Err(error) = Box::pin(demo).await;
            tracing::error!(%error, "Cannot start the demo clients");
        };
        let announce = async move {
            let _ = tokio::time::timeout(BANNER_DELAY_MAX, running).await;
            banner.print();
        };
        Some(Self(tokio::spawn(async move {
            tokio::join!(clients, announce);
        })))
    }
}

impl Drop for Demo {
    fn drop(&mut self) {
        self.0.abort();
    }
}
