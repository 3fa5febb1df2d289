//! Gives a cluster of test mode its declared contents, at the start and at each reset (ADR 0027).

use std::sync::Arc;
use std::time::Duration;

use anyhow::Context as _;
use axum::http::{Request, StatusCode};
use bytes::Bytes;
use futures_util::future::BoxFuture;
use ottla_cli::TemporaryMembers;
use ottla_operations::contents::Contents;
use ottla_operations::registry::{InProcess, Registry};
use ottla_server::Cluster;

use crate::test_mode::{self, OwnAddresses};

/// How long a restarted node may take to become ready. That includes the session timeout of its previous run.
pub(crate) const READY_TIMEOUT: Duration = Duration::from_secs(60);

pub(crate) struct TestContents<'a> {
    pub(crate) declared: &'a Contents,
    pub(crate) own: OwnAddresses,
    pub(crate) members: TemporaryMembers,
}

/// A node's schema registry, without the login that its port may need.
#[derive(Debug)]
struct OwnRegistry(Arc<ottla_server::registry::Registry>);

impl TestContents<'_> {
    /// Fills a new cluster.
    pub(crate) async fn create(&self, cluster: &Cluster) -> anyhow::Result<()> {
        self.apply(cluster).await?;
        // A full reset promises nothing to open consumers.
        self.track_topics(cluster).await.map(drop)
    }

    /// Returns a declared topic that has been created again under an open consumer, and that consumer's client id.
    async fn track_topics(&self, cluster: &Cluster) -> anyhow::Result<Option<(String, String)>> {
        let ids = Box::pin(self.own.cluster().topic_ids(self.declared)).await.map_err(anyhow::Error::msg)?;
        let mut positions = cluster.faults().positions().expect("test mode tracks the positions");
        let mut recreated = None;
        for (topic, id) in ids {
            if let Some(client_id) = positions.on_declared(&topic, id) {
                recreated = Some((topic, client_id.to_owned()));
            }
        }

        Ok(recreated)
    }

    /// Creates what is missing, and produces the declared records.
    async fn apply(&self, cluster: &Cluster) -> anyhow::Result<()> {
        let registry = cluster.configs().keys().find_map(|id| cluster.node(*id)?.registry());
        let registry = registry.map(|registry| Registry::in_process(Box::new(OwnRegistry(registry))));
        Box::pin(self.own.cluster().create(self.declared, registry)).await.map_err(anyhow::Error::msg)
    }

    /// Removes the rules and the records, and keeps all state that open clients share with the cluster.
    pub(crate) async fn reset(&self, cluster: &mut Cluster) -> anyhow::Result<()> {
        let result = self.try_reset(cluster).await;
        if result.is_err() {
            // One test's rules must not fail all later tests.
            cluster.faults().clear();
        }
        result
    }

    async fn try_reset(&self, cluster: &mut Cluster) -> anyhow::Result<()> {
        for id in Vec::from_iter(cluster.configs().keys().copied()) {
            if cluster.node(id).is_none() {
                cluster.restart(id).await?;
            }
        }

        tokio::time::timeout(READY_TIMEOUT, cluster.ready()).await.context("a node has not become ready")??;
        let positions = || cluster.faults().positions().expect("test mode tracks the positions");
        positions().on_reset();

        let skip_to = |topic, partition, offset| positions().skip_to(topic, partition, offset);
        let remove_rules = || drop(cluster.faults().clear());
        let removal =
            ottla_cli::remove_records(self.own.cluster(), &self.members, self.declared, &skip_to, remove_rules);
        Box::pin(removal).await.map_err(anyhow::Error::msg)?;

        if let Err(error) = self.apply(cluster).await {
            anyhow::bail!("{error}; if a test has changed a config, change it back or use a full reset");
        }

        if let Some((topic, client_id)) = self.track_topics(cluster).await? {
            anyhow::bail!(
                "the topic {topic} was deleted and starts at offset 0 again, so the open consumer {client_id} may miss \
                 the next records; close the consumers of a topic before you delete it"
            );
        }

        if let Some(client_id) = positions().unaware_of_truncation() {
            anyhow::bail!(
                "the consumer {client_id} has not fetched since a log was truncated, so it or its group may miss the \
                 next records; end the test only after it has recovered, or close it and use a full reset"
            );
        }

        Ok(())
    }

    /// Replaces the cluster with a new one on the same ports.
    pub(crate) async fn reset_fully(&self, cluster: &mut Cluster) -> anyhow::Result<()> {
        test_mode::hold_clients(cluster.faults());

        let result = match cluster.reset().await {
            Ok(()) => self.create(cluster).await,
            Err(error) => Err(error.into()),
        };

        cluster.faults().clear();
        result
    }
}

impl InProcess for OwnRegistry {
    fn call(&self, request: Request<Bytes>) -> BoxFuture<'_, (StatusCode, Bytes)> {
        Box::pin(async {
            let response = self.0.call_unrestricted(request).await;
            (StatusCode::from_u16(response.status).unwrap_or(StatusCode::BAD_GATEWAY), response.body.into())
        })
    }
}
