//! Keeps the credentials of running nodes current: renews their certificate, and replaces the cluster's secrets.
//!
//! Each round starts from the files, and brings the nodes in line with them. So a crash needs no repair.

use std::time::Duration;

use anyhow::{Context as _, ensure};
use ottla_collections::OrdSet;
use ottla_operations::text::abbreviate;
use ottla_server::RunningNode;
use ottla_server::config::NodeConfig;
use tokio::time::{Interval, MissedTickBehavior};

use super::bundle::{Bundle, Stage};
use super::files::{self, CLUSTER_SECRETS, NEXT_BUNDLE};
use super::{NODE_USER, Secure, certificate, credentials, properties};

/// How many calls a lone node must reject between two rounds to suspect a cluster behind them, instead of a scanner.
const SUSPICIOUS_CALLS: u64 = 5;

/// The periodic work for the nodes of this process, which share one security directory.
pub(crate) struct Upkeep<'a> {
    secure: &'a Secure,
    rounds: Interval,
    /// The stage at the end of the last round that has succeeded.
    stage: Stage,
    rejected_calls: u64,
    /// What the last round has logged, so that a lasting state is logged once.
    reported: OrdSet<String>,
}

impl<'a> Upkeep<'a> {
    pub(crate) fn new(secure: &'a Secure, node: &NodeConfig) -> Self {
        let mut rounds = tokio::time::interval(Duration::from_millis(node.security.reload_interval_ms.into()));
        rounds.set_missed_tick_behavior(MissedTickBehavior::Delay);
        Self { secure, rounds, stage: secure.credentials.bundle.stage(), rejected_calls: 0, reported: OrdSet::new() }
    }

    /// Waits until a round is due. Without `upkeep`, that is never.
    pub(crate) async fn due(upkeep: Option<&mut Self>) -> &mut Self {
        let Some(upkeep) = upkeep else { return std::future::pending().await };
        upkeep.rounds.tick().await;
        upkeep
    }

    /// Runs one round for the nodes that are running.
    pub(crate) async fn run(&mut self, nodes: &[&RunningNode]) {
        let Some(first) = nodes.first() else { return };

        let mut warnings = OrdSet::from_iter(self.check_callers(first));
        if let Err(error) = self.update(nodes, &mut warnings).await {
            warnings.insert(format!("Cannot update this node's credentials: {error:#}"));
        }

        for warning in warnings.difference(&self.reported) {
            tracing::warn!("{warning}");
        }
        self.reported = warnings;
    }

    async fn update(&mut self, nodes: &[&RunningNode], warnings: &mut OrdSet<String>) -> anyhow::Result<()> {
        let dir = &self.secure.dir;
        let mut bundle = Bundle::read(&dir.join(CLUSTER_SECRETS))?.context("the file cluster.secrets is missing")?;

        // Only a node that has shown its stage to the others may leave it.
        if let Some(name) = bundle.awaited_name()
            && bundle.stage() == self.stage
        {
            match nodes_without(&name, nodes[0]).await.as_slice() {
                [] => bundle.advance(),
                behind => warnings.extend(waiting_for(behind, bundle.stage())),
            }
        }

        // A file that is no use must not keep the certificate from being renewed.
        if let Err(error) = self.take_successor(&mut bundle) {
            warnings.insert(format!("Ignoring the new secrets: {error:#}"));
        }

        credentials::store(dir, &bundle)?;
        self.apply(&bundle, nodes)
    }

    /// Begins to introduce the secrets in [`NEXT_BUNDLE`], or else in `--join-bundle`.
    fn take_successor(&self, bundle: &mut Bundle) -> anyhow::Result<()> {
        let dir = &self.secure.dir;
        if let Some(delivered) = Bundle::read(&dir.join(NEXT_BUNDLE))? {
            let is_known = bundle.introduce(&delivered) || delivered.current == bundle.current;
            ensure!(is_known, "{} does not follow the secrets in use", dir.join(NEXT_BUNDLE).display());

            credentials::store(dir, bundle)?;
            return files::remove(dir, NEXT_BUNDLE);
        }

        if let Some(path) = &self.secure.given_bundle
            && let Some(given) = Bundle::read(path)?
        {
            bundle.introduce(&given);
        }
        Ok(())
    }

    fn apply(&mut self, bundle: &Bundle, nodes: &[&RunningNode]) -> anyhow::Result<()> {
        // The certificate tells the other nodes that this one accepts the new password, so it comes second.
        let logins = properties::logins(bundle);
        for node in nodes {
            node.credentials().replace(&logins)?;
        }
        self.secure.issue_certificate(bundle)?;
        self.secure.write_node_settings(bundle, &Vec::from_iter(nodes.iter().map(|node| node.addresses())))?;

        let previous = std::mem::replace(&mut self.stage, bundle.stage());
        match (previous, self.stage) {
            (Stage::Retiring, Stage::Settled | Stage::Introducing) => {
                nodes.iter().for_each(|node| node.credentials().end_logins_of(NODE_USER));
                tracing::info!("Replaced the cluster's secrets; this node no longer accepts the old ones");
            }
            (Stage::Settled, Stage::Introducing) => tracing::info!("This node now accepts the new secrets too"),
            (Stage::Introducing, Stage::Retiring) => tracing::info!("This node now uses the new secrets"),
            _ => {}
        }
        Ok(())
    }

    /// Returns a warning if the node may have replaced a member of another cluster, whose calls it cannot read.
    fn check_callers(&mut self, node: &RunningNode) -> Option<String> {
        let credentials = node.credentials();
        let before = std::mem::replace(&mut self.rejected_calls, credentials.rejected_controller_calls());
        let is_called = self.rejected_calls.saturating_sub(before) >= SUSPICIOUS_CALLS;

        (is_called && !credentials.has_peers()).then(|| {
            "Nodes with other credentials keep calling this node, which has no other node in its cluster. If it has \
             lost its disk, it has created a second cluster, which applications do not trust. To rejoin the first, \
             stop it, move its data directory away, and start it again"
                .to_owned()
        })
    }
}

/// Returns the ids of the other nodes whose certificates lack `name`, or that do not respond.
async fn nodes_without(name: &str, node: &RunningNode) -> Vec<i32> {
    let mut certificates = node.credentials().peer_certificates().await;
    certificates.retain(|_, der| !der.as_ref().is_some_and(|der| certificate::has_name(der, name)));
    certificates.into_keys().collect()
}

fn waiting_for(nodes: &[i32], stage: Stage) -> Option<String> {
    let advice = match stage {
        Stage::Introducing => {
            "must be running, and need the same next.bundle as this node, for which its join.bundle can stand in"
        }
        Stage::Retiring => "must be running, and switch by themselves",
        Stage::Settled => return None,
    };
    Some(format!("The old secrets still work. To replace them, these nodes {advice}: {}", abbreviate(nodes)))
}
