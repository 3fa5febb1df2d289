//! The fault rules that the nodes of a cluster share.

use std::time::Duration;

use ottla_engine::input::Request;
use ottla_protocol::ids::NodeId;
pub use ottla_protocol::{ErrorCode, messages::ApiKey};
pub use ottla_runtime::faults::{ActiveRule, Effect, InvalidRule, Rule, When};
use ottla_runtime::faults::{Fault, Rules, TopicIds, Wait};
use tokio::sync::watch;

use crate::peers::is_node_client_id;

/// The `client.id` with which a test can change the cluster without triggering its rules.
pub const EXEMPT_CLIENT_ID: &str = "ottla-faults";

/// A handle to the rules of a [`Cluster`](crate::Cluster). `docs/faults.md` describes them.
#[derive(Debug, Clone, Default)]
pub struct Faults {
    rules: watch::Sender<Rules>,
}

impl Faults {
    /// Adds a rule, which applies to the requests that arrive from now on.
    ///
    /// # Errors
    /// The rule could never fire, or has an error that its API cannot return.
    pub fn add(&self, rule: Rule) -> Result<ActiveRule, InvalidRule> {
        self.change(|rules| rules.add(rule))
    }

    /// Removes a rule, if it exists, and lets the requests that it has delayed continue.
    pub fn remove(&self, id: u64) -> Option<ActiveRule> {
        self.change(|rules| rules.remove(|it| it == id).pop())
    }

    /// Removes and returns all rules.
    pub fn clear(&self) -> Vec<ActiveRule> {
        self.change(|rules| rules.remove(|_| true))
    }

    /// Returns the rules with their current counters, oldest first.
    #[must_use]
    pub fn list(&self) -> Vec<ActiveRule> {
        self.rules.borrow().list().to_vec()
    }

    /// Waits until a rule has at least `hits` hits, and returns it. Returns `None` once the rule does not exist.
    pub async fn wait_for_hits(&self, id: u64, hits: u64) -> Option<ActiveRule> {
        let mut changes = self.rules.subscribe();
        let rules = changes.wait_for(|rules| rules.get(id).is_none_or(|rule| rule.hits >= hits)).await;
        rules.ok()?.get(id).cloned()
    }

    pub(crate) fn can_fire(&self) -> bool {
        self.rules.borrow().can_fire()
    }

    /// See [`Rules::intercept`]. Lets the cluster's own requests pass.
    pub(crate) fn intercept(&self, node: NodeId, request: &mut Request, topic_ids: TopicIds<'_>) -> Option<Fault> {
        if !self.can_fire() || request.client_id.as_deref().is_some_and(is_exempt) {
            return None;
        }
        self.change(|rules| rules.intercept(node, request, topic_ids))
    }

    /// Returns when a wait has ended.
    pub(crate) async fn wait(&self, Wait { rule, ms, .. }: Wait) {
        let limit = ms.map_or(Duration::MAX, |ms| Duration::from_millis(ms.into()));
        drop(tokio::time::timeout(limit, self.wait_for_hits(rule, u64::MAX)).await);
    }

    fn change<T>(&self, change: impl FnOnce(&mut Rules) -> T) -> T {
        let mut result = None;
        self.rules.send_modify(|rules| result = Some(change(rules)));
        result.expect("the closure has been called")
    }
}

fn is_exempt(client_id: &str) -> bool {
    [EXEMPT_CLIENT_ID, "ottla-console"].contains(&client_id) || is_node_client_id(client_id)
}
