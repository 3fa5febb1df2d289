//! `--demo`: runs sample clients against the nodes of this process.

use ottla_server::{Addresses, local_address};
use tokio::task::JoinHandle;

/// The running clients. Dropping this stops them.
#[derive(Debug)]
pub(crate) struct Demo(JoinHandle<()>);

impl Demo {
    pub(crate) fn start(nodes: &[&Addresses]) -> Self {
        let brokers: Vec<_> = nodes.iter().filter_map(|node| Some(local_address(node.kafka()?).to_string())).collect();
        Self(tokio::spawn(async move {
            let Err(error) = Box::pin(ottla_commands::run_demo(&brokers.join(","), brokers.len())).await;
            tracing::error!(%error, "Cannot start the demo clients");
        }))
    }
}

impl Drop for Demo {
    fn drop(&mut self) {
        self.0.abort();
    }
}
