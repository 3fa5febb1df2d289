//! Detects `watermark-regress`: a client saw an end offset, high watermark, last stable offset or log start offset
//! decrease.
//!
//! With replication, the high watermark, last stable offset and log start offset are monotonic only per replica and
//! incarnation. The reason is that followers learn these offsets from the leader, a restarted replica starts from its
//! checkpoints, and one that is reassigned away and back starts empty. The end offset from ListOffsets must be
//! monotonic across replicas (KIP-207), unless it comes from a deposed leader.

use ottla_collections::OrdMap;

use super::Anomaly;
use crate::history::{Excuse, History, OpKind, Operation, Server, Tp};

const NAME: &str = "watermark-regress";

/// The kind of offset, such as "high watermark", and the replica that reported it. The replica is `None` if the offset
/// must be monotonic across replicas.
type Field = (&'static str, Option<Server>);

pub(super) fn check(history: &History) -> Vec<Anomaly> {
    // The highest value seen, and the operation that last reported the field.
    let mut highest: OrdMap<(u32, &Tp, Field), (i64, &Operation)> = OrdMap::new();
    let mut found = Vec::new();
    for op in &history.operations {
        let server = op.server;
        let (tp, fields) = match &op.kind {
            OpKind::Poll { tp, response: Some(a), .. } => {
                let fields = vec![
                    (("high watermark", server), a.high_watermark),
                    (("last stable offset", server), a.last_stable_offset),
                    (("log start offset", server), a.log_start_offset),
                ];
                (tp, fields)
            }
            OpKind::EndOffset { tp, offset: Some(offset) } => {
                let certain = (!history.exempts_stale(NAME, op)).then_some((("end offset", None), *offset));
                (tp, std::iter::once((("high watermark", server), *offset)).chain(certain).collect())
            }
            OpKind::StartOffset { tp, offset: Some(offset) } => (tp, vec![(("log start offset", server), *offset)]),
            _ => continue,
        };

        if tp.id.is_none() {
            continue;
        }

        for (field, value) in fields {
            let (top, last) = highest.entry((op.process, tp, field)).or_insert((value, op));
            let is_wrong = history.is_unexcused(NAME, value < *top, Excuse::NewReplica, |circumstances| {
                circumstances.deleted_replicas.iter().any(|(machine, log, at)| {
                    let is_between = (last.invoked..op.completed).contains(at);
                    is_between && tp.may_be(*log) && field.1.is_some_and(|server| server.machine == *machine)
                })
            });

            // If the simulated disk dropped an fsync, the offset may decrease, but only down to the first lost offset.
            let is_wrong = history.is_unexcused(NAME, is_wrong, Excuse::DroppedFsync, |circumstances| {
                let between = last.completed..op.completed;
                circumstances.losses_of(tp).any(|loss| between.contains(&loss.observed_until) && value >= loss.from)
            });
            if is_wrong {
                let name = field.0;
                let process = op.process;
                let detail = format!("process {process} saw the {name} of {tp} decrease from {top} to {value}");
                found.push(Anomaly { name: NAME, detail });
            }

            *top = if is_wrong { *top } else { value };
            *last = op;
        }
    }

    found
}
