//! Successive topics with the same name, and the resolution of topic names in operations to topic ids.

use std::sync::Arc;

use ottla_protocol::ids::TopicId;

use super::{Excuse, History, OpKind, Outcome, Tally, Tp};

/// The lifetime of one topic as observed by clients. Times are in µs of simulation time.
#[derive(Debug, Clone, PartialEq, Eq)]
pub struct TopicIncarnation {
    /// The topic name.
    pub topic: Arc<str>,
    /// The topic id.
    pub id: TopicId,
    /// When its creation was first requested. The topic did not exist before then.
    pub create_requested_at: u64,
    /// When a client first learned that the topic exists. In a cluster, this is postponed until every serving node has
    /// applied the creation.
    pub create_confirmed_at: u64,
    /// When its deletion was first requested. The topic existed at least until then.
    pub delete_requested_at: Option<u64>,
    /// When a client first learned that the topic was deleted. In a cluster, this is postponed until every serving node
    /// has applied the deletion.
    pub delete_confirmed_at: Option<u64>,
}

impl TopicIncarnation {
    /// Returns whether the topic may have existed at any time in the interval.
    #[must_use]
    pub fn may_exist(&self, from: u64, until: u64) -> bool {
        self.create_requested_at <= until
            && self.delete_confirmed_at.is_none_or(|delete_confirmed_at| delete_confirmed_at >= from)
    }

    /// Returns whether the topic certainly existed throughout the interval.
    #[must_use]
    pub fn must_exist(&self, from: u64, until: u64) -> bool {
        self.create_confirmed_at < from
            && self.delete_requested_at.is_none_or(|delete_requested_at| delete_requested_at > until)
    }
}

impl History {
    /// Fills in the topic id of operations that used only a topic name, if exactly one incarnation may have existed
    /// while the operation was in flight. Otherwise the id stays `None`. An operation that did not succeed counts as in
    /// flight forever.
    ///
    /// Most checkers skip an operation without an id, so those that have succeeded count as exemptions.
    pub fn resolve_topic_ids(&mut self) {
        let incarnations = &self.incarnations;
        for op in &mut self.operations {
            // An operation that was not acknowledged may take effect at any later time.
            let until = if op.outcome == Outcome::Ok { op.completed } else { u64::MAX };
            if let Some(tp) = op.kind.tp_mut()
                && tp.id.is_none()
            {
                let mut candidates = incarnations
                    .iter()
                    .filter(|incarnation| incarnation.topic == tp.topic && incarnation.may_exist(op.invoked, until));
                if let (Some(only), None) = (candidates.next(), candidates.next()) {
                    tp.id = Some(only.id);
                }
            }

            if op.outcome == Outcome::Ok
                && let Some(tp) = op.kind.tp()
            {
                let tally = Tally { examined: 1, exempted: tp.id.is_none().into() };
                self.excuses.exemptions().add("every check", Excuse::AmbiguousTopic, tally);
            }
        }
    }

    /// Returns the incarnations that match the partition's topic name and, if it is known, its topic id.
    pub fn incarnations_of(&self, tp: &Tp) -> impl Iterator<Item = &TopicIncarnation> {
        self.incarnations
            .iter()
            .filter(move |incarnation| incarnation.topic == tp.topic && tp.id.is_none_or(|id| id == incarnation.id))
    }
}

impl OpKind {
    /// Returns the partition that the operation's request addresses, if any.
    #[must_use]
    pub const fn tp(&self) -> Option<&Tp> {
        match self {
            Self::Send { tp, .. }
            | Self::Poll { tp, .. }
            | Self::EndOffset { tp, .. }
            | Self::StartOffset { tp, .. }
            | Self::OffsetForTime { tp, .. }
            | Self::DeleteRecords { tp, .. }
            | Self::Commit { tp, .. }
            | Self::Committed { tp, .. } => Some(tp),
            Self::Share(op) => op.tp(),
            Self::CreateTopic { .. }
            | Self::DeleteTopic { .. }
            | Self::DescribeTopic { .. }
            | Self::Own { .. }
            | Self::JoinOrHeartbeat { .. }
            | Self::DescribeGroup { .. }
            | Self::Seek { .. }
            | Self::InitTransactions { .. }
            | Self::Transaction(_) => None,
        }
    }

    const fn tp_mut(&mut self) -> Option<&mut Tp> {
        match self {
            Self::Send { tp, .. }
            | Self::Poll { tp, .. }
            | Self::EndOffset { tp, .. }
            | Self::StartOffset { tp, .. }
            | Self::OffsetForTime { tp, .. }
            | Self::DeleteRecords { tp, .. }
            | Self::Commit { tp, .. }
            | Self::Committed { tp, .. } => Some(tp),
            Self::CreateTopic { .. }
            | Self::DeleteTopic { .. }
            | Self::DescribeTopic { .. }
            | Self::Own { .. }
            | Self::JoinOrHeartbeat { .. }
            | Self::DescribeGroup { .. }
            | Self::Seek { .. }
            | Self::InitTransactions { .. }
            | Self::Transaction(_)
            | Self::Share(_) => None,
        }
    }
}

#[cfg(test)]
mod tests {
    use ottla_protocol::ids::Uuid;

    use super::*;
    use crate::history::Operation;

    fn end_offset(invoked: u64, completed: u64) -> Operation {
        let tp = Tp { topic: Arc::from("t"), partition: 0, id: None };
        let kind = OpKind::EndOffset { tp, offset: Some(0) };
        Operation { process: 1, invoked, completed, outcome: Outcome::Ok, error: None, server: None, kind }
    }

    #[test]
    fn topic_id_is_resolved_only_if_unambiguous() {
        let [first, second] = [Uuid::from_u128(1), Uuid::from_u128(2)];
        let incarnation = |id, create_requested_at, delete_requested_at, delete_confirmed_at| TopicIncarnation {
            topic: Arc::from("t"),
            id,
            create_requested_at,
            create_confirmed_at: create_requested_at + 5,
            delete_requested_at,
            delete_confirmed_at,
        };
        let mut history = History {
            operations: vec![end_offset(10, 20), end_offset(90, 100), end_offset(105, 130), end_offset(121, 130)],
            incarnations: vec![incarnation(first, 0, Some(95), Some(110)), incarnation(second, 120, None, None)],
            ..History::default()
        };
        history.resolve_topic_ids();
        let ids: Vec<_> = history.operations.iter().map(|op| op.kind.tp().and_then(|tp| tp.id)).collect();
        assert_eq!(ids, [Some(first), Some(first), None, Some(second)]);
    }
}
