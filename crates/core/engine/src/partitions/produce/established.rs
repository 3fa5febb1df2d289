//! Tells a running producer from the next one of a client that keeps creating them (ADR 0033).
//!
//! Each broker hands out a block of producer ids in order. So a producer was already running when memory became scarce
//! if the partitions then knew its id, or a higher one of the same block.

use ottla_collections::{OrdMap, OrdSet};
use ottla_protocol::ids::ProducerId;

use crate::metadata::PRODUCER_ID_BLOCK_SIZE;
use crate::primitives::time::Mono;
use crate::replica::Replicas;

/// The number of recent blocks that a survey looks for in each replica. Older ones are used up.
const SURVEYED_BLOCKS: usize = 16;
/// The least time between two surveys, each of which visits all replicas.
const SURVEY_INTERVAL_MS: i64 = 10_000;
/// The number of producers that are remembered for having been admitted after the survey.
const MAX_LATECOMERS: usize = 10_000;

/// The producers that count as running while memory is scarce.
#[derive(Debug, Default)]
pub(super) struct EstablishedProducers {
    /// The highest id that the replicas had of each block, by the block's first id.
    newest_by_block: OrdMap<i64, ProducerId>,
    /// Whether memory has been scarce ever since the survey.
    is_current: bool,
    no_survey_before: Mono,
    latecomers: OrdSet<ProducerId>,
}

impl EstablishedProducers {
    /// Notes that producers are admitted freely, so that the last survey will not know them all.
    pub(super) const fn on_memory_available(&mut self) {
        self.is_current = false;
    }

    /// Finds the replicas' producers, unless that has happened since memory became scarce. Ids from `unassigned` on are
    /// invented, and say nothing about those that the brokers will assign.
    pub(super) fn survey(&mut self, replicas: &Replicas, unassigned: ProducerId, now: Mono) {
        if self.is_current || now < self.no_survey_before {
            return;
        }
        *self = Self { is_current: true, no_survey_before: now.plus_ms(SURVEY_INTERVAL_MS), ..Self::default() };

        for replica in replicas.iter() {
            let mut end = unassigned;
            for _ in 0..SURVEYED_BLOCKS {
                let Some(id) = replica.derived().last_producer_below(end) else { break };
                let newest = self.newest_by_block.entry(block_of(id)).or_insert(id);
                *newest = id.max(*newest);
                end = ProducerId::new(block_of(id));
            }
        }
    }

    /// Adds a producer that was admitted although memory is scarce.
    pub(super) fn insert(&mut self, id: ProducerId) {
        self.latecomers.insert(id);
        if self.latecomers.len() > MAX_LATECOMERS {
            self.latecomers.pop_first();
        }
    }

    pub(super) fn contains(&self, id: ProducerId) -> bool {
        // If no partition knows its block, the next higher block decides.
        let newest = self.newest_by_block.range(block_of(id)..).next();
        newest.is_some_and(|(_, newest)| id <= *newest) || self.latecomers.contains(&id)
    }
}

fn block_of(id: ProducerId) -> i64 {
    id.get().saturating_sub(id.get().rem_euclid(PRODUCER_ID_BLOCK_SIZE.into()))
}
