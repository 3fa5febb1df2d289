//! Hides control batches and aborted transactions from the application (KIP-98).
//!
//! A broker returns the batches of aborted transactions even to a `read_committed` consumer, with a list of where each
//! such transaction begins. The transaction ends at the next abort marker of its producer.

use ottla_collections::OrdSet;
use ottla_protocol::ids::{Offset, ProducerId};
use ottla_protocol::messages::fetch_response::AbortedTransaction;
use ottla_protocol::records::{BatchHeader, ControlType};

/// The aborted transactions in one partition of a fetch response. There are none with `read_uncommitted`.
#[derive(Debug, Clone)]
pub(super) struct AbortedTransactions {
    /// The first offset and producer id of each aborted transaction that starts after the batches processed so far.
    ahead: OrdSet<(Offset, ProducerId)>,
    /// The producers whose current transaction is aborted.
    current: OrdSet<ProducerId>,
}

impl AbortedTransactions {
    pub(super) fn new(listed: &[AbortedTransaction]) -> Self {
        let ahead = listed.iter().map(|it| (Offset::new(it.first_offset), ProducerId::new(it.producer_id))).collect();
        Self { ahead, current: OrdSet::new() }
    }

    /// Returns whether the application receives the batch's records. Call it for every batch, in offset order, with the
    /// key of its first record.
    pub(super) fn admit(&mut self, header: &BatchHeader, first_key: Option<&[u8]>) -> bool {
        while self.ahead.first().is_some_and(|(first_offset, _)| *first_offset <= header.last_offset()) {
            self.current.extend(self.ahead.pop_first().map(|(_, producer)| producer));
        }

        let producer = if header.attributes.is_transactional() { header.producer_id } else { None };
        if !header.attributes.is_control() {
            return producer.is_none_or(|producer| !self.current.contains(&producer));
        }

        if let Some(producer) = producer
            && first_key.and_then(ControlType::from_key) == Some(ControlType::Abort)
        {
            self.current.remove(&producer);
        }

        false
    }
}

#[cfg(test)]
mod tests {
    use alloc::vec::Vec;

    use ottla_protocol::ids::{ProducerEpoch, Timestamp};
    use ottla_protocol::records::{BatchBuilder, NewRecord, ProducerBatch, parse_header};

    use super::*;

    #[derive(Clone, Copy)]
    enum Batch {
        Idempotent(i64),
        Data(i64),
        Marker(i64, ControlType),
    }
    use Batch::{Data, Idempotent, Marker};
    use ControlType::{Abort, Commit};

    /// Returns the visible offsets of a log that starts at offset 10. `aborted` has (producer id, first offset).
    fn visible(aborted: &[(i64, i64)], log: &[Batch]) -> Vec<i64> {
        let listed =
            |&(producer_id, first_offset)| AbortedTransaction { producer_id, first_offset, ..Default::default() };
        let mut aborted = AbortedTransactions::new(&aborted.iter().map(listed).collect::<Vec<_>>());
        let is_visible = |&(offset, batch): &(i64, &Batch)| {
            let (id, mut builder, key) = match *batch {
                Idempotent(id) => (id, BatchBuilder::new(), Abort),
                Data(id) => (id, BatchBuilder::new().transactional(true), Abort),
                Marker(id, kind) => (id, BatchBuilder::new().transactional(true).control(), kind),
            };
            builder.push(&NewRecord { timestamp: Timestamp::new(0), key: None, value: None, headers: &[] });
            let producer = ProducerBatch { id: ProducerId::new(id), epoch: ProducerEpoch::new(0), base_sequence: None };
            let bytes = builder.base_offset(Offset::new(offset)).producer(Some(producer)).build();
            aborted.admit(&parse_header(&bytes).unwrap(), Some(&key.to_key()))
        };
        (10..).zip(log).filter(is_visible).map(|(offset, _)| offset).collect()
    }

    #[test]
    fn only_the_aborted_transactions_of_a_producer_are_hidden() {
        let log = [Data(1), Marker(1, Commit), Data(1), Data(2), Data(1), Marker(1, Abort), Data(1), Marker(2, Abort)];
        assert_eq!(visible(&[(2, 13), (1, 12)], &log), [10, 16]);
        assert_eq!(visible(&[], &log), [10, 12, 13, 14, 16]);
    }

    #[test]
    fn aborted_transaction_may_begin_before_the_fetch_offset() {
        assert_eq!(visible(&[(1, 3)], &[Data(1), Idempotent(1), Data(1), Marker(1, Abort), Data(1)]), [11, 14]);
    }
}
