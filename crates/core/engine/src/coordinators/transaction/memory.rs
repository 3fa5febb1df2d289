//! Limits the memory of transactional ids (ADR 0033). Only a new id is rejected, so an existing one can always begin
//! and end its transactions.

use super::{TransactionCoordinator, Transactions};
use crate::budget::{Growth, OverBudget};
use crate::context::Context;
use crate::interface::input::Request;
use crate::replica::{PRODUCER_BYTES, Replicas};

/// The memory of a transactional id with its timer and its owner, without their names.
const ID_BYTES: usize = 1152;
/// The memory of a topic in an open transaction, without its name and its partitions.
const TOPIC_BYTES: usize = 128;
const PARTITION_BYTES: usize = 8;

impl TransactionCoordinator {
    /// Admits `id` if it is new.
    pub(super) fn admit_id(
        &self,
        request: &Request,
        id: &str,
        replicas: &Replicas,
        cx: &mut Context<'_>,
    ) -> Result<(), OverBudget> {
        let is_new = self.find(id, cx.image).is_ok_and(|(_, shard)| !shard.entries.contains_key(id));
        if !is_new {
            return Ok(());
        }
        // Partitions accept every transactional producer, so their budget must apply here.
        cx.admit(replicas.producer_usage(&cx.config.memory), Growth::New(PRODUCER_BYTES), request.into())?;
        let bytes = id_bytes(id, request.client_id.as_deref()) as u64;
        cx.admit(self.shared.memory.usage(&cx.config.memory), Growth::New(bytes), request.into())
    }
}

impl Transactions<'_> {
    /// Updates the memory charge of an id. Must be called when its committed state has changed.
    pub(super) fn charge(&mut self, id: &str) {
        let entry = self.state.entries.get_mut(id).expect("the caller has looked the id up");
        let mut bytes = 0;
        if let Some(transaction) = &entry.committed {
            bytes = id_bytes(id, entry.owner.as_ref().and_then(|owner| owner.client_id.as_deref()));
            for (topic, partitions) in &transaction.partitions {
                bytes += TOPIC_BYTES + topic.len() + partitions.len() * PARTITION_BYTES;
            }
        }
        self.shared.memory.charge(self.log, &mut entry.charged_bytes, bytes);
    }
}

fn id_bytes(id: &str, client_id: Option<&str>) -> usize {
    ID_BYTES + id.len() + client_id.map_or(0, str::len)
}
