//! The causes of events about transactions and schemas.

use crate::contract::Detail::*;
use crate::contract::{Command, Detail, Event, Id, Seq};
use crate::recording::Recording;

impl Recording {
    pub(super) fn transaction_cause(&self, event: &Event) -> Option<Seq> {
        let subject = event.subject();
        let node = &event.node;

        let owner = |id: &str| self.state.transaction(id).map(|it| &it.owner);
        let terminated = |id| self.latest_command(id, |it| matches!(it, Command::Abort { .. }));
        match &event.detail {
            TxnConfigured { .. } => self.latest(node, is!(ConsumerStarted)),
            TxnCoordinatorMoved { id, to } => {
                let moved = self.leader_change_cause(self.state.transaction(id)?.coordinator, *to);
                moved.or_else(|| self.recent(&subject, is!(TxnConfigured)))
            }
            TxnState { id, state: "Ongoing", .. } => self.recent(owner(id)?, is!(Request | CommitRequested)),
            TxnState { id, state: "PrepareCommit", .. } => self.recent(owner(id)?, is!(CommitRequested)),
            TxnState { state: "CompleteCommit" | "CompleteAbort", .. } => self.recent(&subject, is!(TxnState)),
            TxnState { id, .. } | TxnFenced { id } => {
                let by_owner = self.latest(owner(id)?, is!(ConsumerStarted | TxnFailed | Revoked));
                let by_coordinator = self.latest(&subject, is!(TxnTimedOut | TxnFenced));
                by_owner.max(by_coordinator).max(terminated(&subject)).max(terminated(owner(id)?))
            }
            TxnTimedOut { id, .. } => {
                let coordinator = self.state.transaction(id)?.coordinator.map(Id::Broker);
                let fault = coordinator.and_then(|broker| self.fault_between(owner(id)?, &broker));
                fault.or_else(|| self.recent(&subject, is!(TxnState)))
            }
            TxnFailed { .. } => {
                let id = Id::Transaction(self.state.transactions.iter().find(|it| it.owner == *node)?.id.clone());
                let own = self.latest(node, is!(ConsumerStalled | MemberExpired | Failed));
                own.max(self.latest(&id, is!(TxnTimedOut | TxnFenced)))
            }
            Marked { part, is_leader: false, .. } => self.recent(&Id::Partition(part.clone()), is!(Marked)),
            Marked { pid: own, .. } => self.recent(&Id::Cluster, |it| matches!(it, TxnState { pid, .. } if pid == own)),
            _ => None,
        }
    }

    pub(super) fn schema_cause(&self, event: &Event) -> Option<Seq> {
        let registry = &Id::Registry;
        let node = &event.node;
        match &event.detail {
            RegistryLeaderMoved { to } => self.leader_change_cause(self.state.registry.as_ref()?.leader, *to),
            RegistryReloaded {} => self.latest(registry, is!(RegistryLeaderMoved)),
            RegistryConfigured { .. } => self.latest_command(registry, |it| matches!(it, Command::Set { .. })),
            SchemaRequested { .. } => self.recent(node, is!(Send | Polled | SchemaUnavailable)),
            SchemaRegistered { schema: own, .. } | SchemaRejected { schema: own, .. } => {
                self.recent(registry, |it| matches!(it, SchemaRequested { schema, .. } if *schema == Some(*own)))
            }
            SchemaResolved { .. } => self.recent(node, is!(SchemaRequested)),
            SchemaUnavailable {} => {
                self.fault_between(registry, node).or_else(|| self.recent(node, is!(SchemaRequested)))
            }
            Failed { code: "INCOMPATIBLE_SCHEMA", .. } => self.latest(registry, is!(SchemaRejected)),
            Failed { code: "REGISTRY_UNAVAILABLE", .. } => self.recent(node, is!(SchemaUnavailable)),
            _ => None,
        }
    }

    /// Returns why the leadership of an internal partition moved between two brokers.
    pub(super) fn leader_change_cause(&self, from: Option<i32>, to: Option<i32>) -> Option<Seq> {
        let unavailable = from.and_then(|from| self.unavailability_cause(from));
        unavailable.or_else(|| self.latest(&Id::Broker(to?), is!(BrokerUnfenced)))
    }
}
