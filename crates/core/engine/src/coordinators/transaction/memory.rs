//! Limits the memory of transactional ids (ADR 0033). While memory is short, the [disposable](super::disposable) ones
//! expire early. Only a new id is rejected, so an existing one can always begin and end its transactions.

use alloc::sync::Arc;

use ottla_storage_api::memory::StateKind;

use super::{TransactionCoordinator, Transactions};
use crate::budget::{Growth, OverBudget};
use crate::context::Context;
use crate::interface::event::Cause;
use crate::interface::input::{ConnectionId, Request};
use crate::replica::{PRODUCER_BYTES, Replicas};

/// The memory of a transactional id with its timer, its owner and its series, without their names.
const ID_BYTES: usize = 1024;
/// The memory of a topic in an open transaction, without its name and its partitions.
const TOPIC_BYTES: usize = 128;
const PARTITION_BYTES: usize = 8;
/// The most ids that expire early in one step.
const MAX_RECLAIMED_PER_STEP: usize = 500;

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

        // Partitions accept every transactional producer, so their budget must apply here. Such producers get the
        // larger allowance, because the node reclaims them soon after their transactions.
        let producers = cx.usage(StateKind::ProducerIds, replicas.producer_bytes());
        cx.admit(producers, Growth::Existing(PRODUCER_BYTES), request.into())?;

        let bytes = self.shared.memory.with_reserve(id_bytes(id, request.client_id.as_deref()) as u64);
        cx.admit(self.shared.memory.usage(cx), Growth::New(bytes), request.into())
    }

    pub(crate) fn on_connection_closed(&mut self, connection: ConnectionId) {
        self.shared.disposable.release(connection);
    }

    /// Expires disposable ids until the usage is low again.
    pub(crate) fn reclaim_ids(&mut self, cx: &mut Context<'_>) {
        for _ in 0..MAX_RECLAIMED_PER_STEP {
            if !self.should_reclaim(cx) {
                return;
            }
            let Some(id) = self.shared.disposable.pop() else { continue };

            // This fails only while the node stops.
            let _ = self.execute(&id, cx, |shard, cx| {
                shard.reclaim(&id, cx);
                Ok(())
            });
        }
    }

    fn should_reclaim(&self, cx: &Context<'_>) -> bool {
        let surplus = self.shared.disposable.surplus();
        if surplus == 0 || cx.now.mono < self.shared.no_reclaim_before {
            return false;
        }

        // A few ids would free little, and are more likely those of running producers that have yet to use them.
        let usage = self.shared.memory.usage(cx);
        let kept_bytes = if usage.is_high() { usage.guaranteed_bytes() } else { usage.max_bytes / 8 };
        !usage.is_low() && self.shared.memory.with_reserve((surplus * ID_BYTES) as u64) > kept_bytes
    }
}

impl Transactions<'_> {
    /// Updates the memory charge of an id, and whether it is disposable. Must be called when its committed state has
    /// changed, and when a write of it was discarded, because `reclaim` releases the charge before its write commits.
    pub(super) fn charge(&mut self, id: &Arc<str>) {
        let entry = self.state.entries.get_mut(id).expect("the caller has looked the id up");

        let mut bytes = 0;
        if let Some(transaction) = &entry.committed {
            bytes = id_bytes(id, entry.owner.as_ref().and_then(|owner| owner.client_id.as_deref()));
            for (topic, partitions) in &transaction.partitions {
                bytes += TOPIC_BYTES + topic.len() + partitions.len() * PARTITION_BYTES;
            }
        }
        self.shared.memory.charge(self.log, &mut entry.charged_bytes, bytes);

        if let Some(since) = entry.disposable_since.take() {
            self.shared.disposable.remove(id, since);
        }
        if entry.is_disposable()
            && let Some(transaction) = &entry.committed
        {
            let disposable = &mut self.shared.disposable;
            let updated_at = transaction.updated_at;
            // A new change must sort after the earlier ones even if the clock has gone back. A loaded one keeps its
            // time.
            let since = if self.state.is_loaded { disposable.time_of_change(updated_at) } else { updated_at };
            entry.disposable_since = Some(since);
            disposable.insert(id, since);
        }
    }

    /// Expires an id at once, unless its producer has just begun to use it again.
    fn reclaim(&mut self, id: &Arc<str>, cx: &Context<'_>) {
        let Some(entry) = self.state.entries.get_mut(id).filter(|entry| !entry.is_writing) else { return };

        // Releasing the memory only after the commit would make the steps until then expire further ids.
        self.shared.memory.charge(self.log, &mut entry.charged_bytes, 0);
        self.write(id, None, None, Cause::Node, cx);
    }
}

fn id_bytes(id: &str, client_id: Option<&str>) -> usize {
    // The name of its series can be almost as long as the id.
    ID_BYTES + 2 * id.len() + client_id.map_or(0, str::len)
}
