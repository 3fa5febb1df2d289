//! Lists the share group's deliveries of each record, with the acknowledgements that their holders sent.

use std::fmt;

use ottla_collections::OrdMap;

use crate::history::{History, Operation, Outcome, ShareOp, Tp, Verdict};

/// One acquisition of a record.
pub(super) struct Delivery<'a> {
    /// The record was locked when this operation completed.
    pub(super) op: &'a Operation,
    pub(super) member: &'a str,
    pub(super) leader_epoch: i32,
    pub(super) count: i16,
    /// The member's acknowledgements, until the same node locked the record again. Those that failed are left out.
    pub(super) acknowledgements: Vec<(&'a Operation, Verdict)>,
}

impl<'a> Delivery<'a> {
    /// Returns whether both come from one node in one leader epoch. A leader knows only its own locks.
    pub(super) fn has_same_leader(&self, other: &Self) -> bool {
        (self.op.server, self.leader_epoch) == (other.op.server, other.leader_epoch)
    }

    /// Returns the acknowledgements that the leader has confirmed.
    pub(super) fn confirmed(&self) -> impl Iterator<Item = (&'a Operation, Verdict)> {
        self.acknowledgements.iter().copied().filter(|(op, _)| op.outcome == Outcome::Ok)
    }

    /// Returns whether an acknowledgement of this type may have taken effect.
    pub(super) fn may_have(&self, verdict: Verdict) -> bool {
        self.acknowledgements.iter().any(|(_, it)| *it == verdict)
    }
}

impl fmt::Display for Delivery<'_> {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        let Self { op, member, leader_epoch, count, .. } = self;
        write!(f, "delivery {count} to member {member} at {} us in leader epoch {leader_epoch}", op.completed)
    }
}

#[derive(Default)]
pub(super) struct Deliveries<'a> {
    /// The deliveries of each partition's offsets, in the order of their time.
    partitions: OrdMap<&'a Tp, OrdMap<i64, Vec<Delivery<'a>>>>,
    /// The confirmed acknowledgements, each with an offset that the node had not last locked for their sender.
    pub(super) strays: Vec<(&'a Operation, i64)>,
}

impl<'a> Deliveries<'a> {
    pub(super) fn of(history: &'a History) -> Self {
        let mut all = Self::default();
        for (op, kind) in history.share_operations().filter(|(op, _)| op.outcome != Outcome::Fail) {
            match kind {
                ShareOp::Acquire { member, tp, leader_epoch, ranges } => {
                    let records = all.partitions.entry(tp).or_default();
                    for (offset, count) in ranges.iter().flat_map(|(range, count)| range.clone().map(|at| (at, *count)))
                    {
                        let leader_epoch = *leader_epoch;
                        let acknowledgements = Vec::new();
                        records.entry(offset).or_default().push(Delivery {
                            op,
                            member,
                            leader_epoch,
                            count,
                            acknowledgements,
                        });
                    }
                }
                ShareOp::Acknowledge { member, tp, ranges } => {
                    let records = all.partitions.entry(tp).or_default();
                    for (offset, verdict) in
                        ranges.iter().flat_map(|(range, verdict)| range.clone().map(|at| (at, *verdict)))
                    {
                        let mut earlier = records.get_mut(&offset).into_iter().flatten();
                        match earlier.rfind(|it| it.op.server == op.server && it.op.completed < op.invoked) {
                            Some(last) if last.member == &**member => last.acknowledgements.push((op, verdict)),
                            _ => {
                                if op.outcome == Outcome::Ok {
                                    all.strays.push((op, offset));
                                }
                            }
                        }
                    }
                }
                _ => {}
            }
        }

        all
    }

    /// Returns each record that was delivered, with its deliveries.
    pub(super) fn iter(&self) -> impl Iterator<Item = (&'a Tp, i64, &[Delivery<'a>])> {
        self.partitions.iter().flat_map(|(tp, records)| records.iter().map(|(offset, it)| (*tp, *offset, &it[..])))
    }

    pub(super) fn get(&self, tp: &Tp, offset: i64) -> &[Delivery<'a>] {
        self.partitions.get(tp).and_then(|records| records.get(&offset)).map_or(&[], Vec::as_slice)
    }
}
