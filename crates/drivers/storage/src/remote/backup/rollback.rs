//! Protects a backup from its own cluster, after that has been started on old copies of its disks.
//!
//! Such a cluster has the right history id, and soon has higher metadata offsets than the backup. But its metadata log
//! has another batch at the offset that the backup has reached.

use ottla_protocol::ids::{LogId, Offset};

use super::Backup;
use super::catalog::Catalog;
use super::change::Change;
use super::entries::{Appender, Body};
use super::local::fingerprint_before;
use crate::remote::RemoteStorage;
use crate::remote::bucket::{Outcome, unavailable};

impl RemoteStorage {
    /// Returns the fingerprint of the metadata log at the end offset `end`, unless a snapshot has replaced its batch.
    pub(super) async fn metadata_fingerprint(&self, end: Offset) -> Outcome<Option<u32>> {
        self.with_log(LogId::METADATA, move |log| Ok(fingerprint_before(log, end))).await
    }

    /// Fails if this node's metadata, which is committed up to `own_end`, does not continue that of the backup.
    pub(super) async fn check_continuity(&self, appender: &mut Appender, own_end: Offset) -> Outcome<()> {
        let Some(stored) = appender.catalog()?.metadata.clone() else { return Ok(()) };
        if stored.end_offset > own_end.get() {
            return Ok(());
        }

        let own = self.metadata_fingerprint(Offset::new(stored.end_offset)).await?;
        let continues = match (own, stored.last_batch) {
            (Some(own), Some(expected)) => own == expected,
            (None, _) | (_, None) => !stored.is_disputed,
        };
        if continues {
            return Ok(());
        }

        // The evidence will leave the log with a later snapshot.
        let dispute = |catalog: &Catalog| {
            let is_new = !stored.is_disputed && catalog.metadata.as_ref() == Some(&stored);
            is_new.then(|| Body::Changes(vec![Change::Dispute]))
        };
        appender.append(&self.backup(), None, &dispute).await?;

        Err(unavailable(
            "the backup has changes that this cluster has lost, as after a start on old copies of its disks, so the \
             cluster backs up nothing. Stop it and run ottla restore, or keep its state with ottla backup reset"
                .to_owned(),
        ))
    }
}

impl Backup {
    /// Makes the cluster upload everything again, whatever its state. The earlier restore points expire as usual.
    ///
    /// # Errors
    /// A request has failed, or there is no readable catalog.
    pub async fn reset(&self) -> Outcome<()> {
        let history = self.read_history().await?.ok_or_else(|| self.catalog_damage(None))?;
        let mut appender = Appender::default();
        appender.sync(self, history).await?;

        let clear = |catalog: &Catalog| {
            let mut catalog = catalog.clone();
            catalog.metadata = None;
            catalog.brokers.clear();
            catalog.logs.clear();
            catalog.deleted.clear();
            catalog.expired_deletion = None;
            catalog.confirmed.clear();
            Some(Body::Checkpoint(Box::new(catalog)))
        };
        appender.append(self, None, &clear).await
    }
}
