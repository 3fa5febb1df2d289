//! The fault rules that the nodes of a cluster share.

use std::sync::Arc;
use std::time::Duration;

use ottla_engine::input::Request;
use ottla_extension::clients::CONSOLE_CLIENT_ID;
use ottla_protocol::ids::NodeId;
pub use ottla_protocol::{ErrorCode, messages::ApiKey};
pub use ottla_runtime::faults::{ActiveRule, Effect, InvalidRule, Rule, When};
use ottla_runtime::faults::{Fault, Positions, Rules, TopicIds, Wait};
use parking_lot::{Mutex, MutexGuard};
use tokio::sync::watch;

use crate::peers::is_node_client_id;

/// The `client.id` with which a test can change the cluster without triggering its rules.
pub const EXEMPT_CLIENT_ID: &str = "ottla-faults";

/// A handle to the rules of a [`Cluster`](crate::Cluster). `docs/reference/faults.md` describes them.
#[derive(Debug, Clone, Default)]
pub struct Faults {
    rules: watch::Sender<Rules>,
    positions: Option<Arc<Mutex<Positions>>>,
}

impl Faults {
    /// Returns a handle without rules, whose nodes also track the [positions](Self::positions) of the consumers.
    #[must_use]
    pub fn tracking_positions() -> Self {
        Self { positions: Some(Arc::default()), ..Self::default() }
    }

    /// Locks the positions of the consumers, if they are tracked. Every Fetch of a consumer waits for this lock.
    #[must_use]
    pub fn positions(&self) -> Option<MutexGuard<'_, Positions>> {
        Some(self.positions.as_ref()?.lock())
    }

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
        if !self.can_fire() || is_exempt(request) {
            return None;
        }
        self.change(|rules| rules.intercept(node, request, topic_ids))
    }

    /// Returns when a wait has ended.
    pub(crate) async fn wait(&self, Wait { rule, ms, .. }: Wait) {
        let limit = ms.map_or(Duration::MAX, |ms| Duration::from_millis(ms.into()));
        drop(tokio::time::timeout(limit, self.wait_for_hits(rule, u64::MAX)).await);
    }

    pub(crate) fn change<T>(&self, change: impl FnOnce(&mut Rules) -> T) -> T {
        let mut result = None;
        self.rules.send_modify(|rules| result = Some(change(rules)));
        result.expect("the closure has been called")
    }
}

/// Returns whether a request is one of the cluster's own.
pub(crate) fn is_exempt(request: &Request) -> bool {
    let client_id = request.client_id.as_deref().unwrap_or_default();
    [EXEMPT_CLIENT_ID, CONSOLE_CLIENT_ID].contains(&client_id) || is_node_client_id(client_id)
}
