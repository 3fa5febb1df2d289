//! The size of the records that a trim deletes, as the partitions' leaders count it.

use ottla_client::{Admin, Offset, TopicPartition};
use ottla_collections::OrdMap;
use ottla_extension::forecast::BytesBelow;

use crate::seek::Trim;
use crate::units::format_bytes;

/// The bytes that each trim of a plan deletes, where its leader reports them. Apache Kafka does not.
pub(super) struct DeletedBytes(OrdMap<TopicPartition, BytesBelow>);

/// The space that a trim frees, in bytes.
#[derive(Debug, Clone, Copy, Default, PartialEq, Eq)]
pub struct FreedSpace {
    /// On the disks of all replicas.
    pub disk_bytes: u64,
    /// In remote storage.
    pub remote_bytes: u64,
}

impl DeletedBytes {
    pub(super) async fn read(admin: &Admin, plan: &[Trim]) -> Self {
        let deleting = plan.iter().filter(|trim| trim.deleted_records > 0);
        let offsets = deleting.map(|trim| (trim.topic_partition(), Offset::new(trim.new_log_start_offset)));
        let forecasts = admin.forecast_retention(offsets).await;

        Self(forecasts.into_iter().filter_map(|(name, forecast)| Some((name, forecast.ok()??.bytes_below?))).collect())
    }

    fn of(&self, trim: &Trim) -> Option<BytesBelow> {
        if trim.deleted_records == 0 {
            return Some(BytesBelow::default());
        }
        self.0.get(&trim.topic_partition()).copied()
    }

    /// Returns the size of the deleted records, each counted once.
    pub(super) fn total(&self, trim: &Trim) -> Option<u64> {
        Some(self.of(trim)?.total)
    }

    /// Returns the space that the whole plan frees, or `None` if that is unknown for a partition.
    pub(super) async fn freed(&self, admin: &Admin, plan: &[Trim]) -> Option<FreedSpace> {
        let metadata = admin.metadata().await.ok()?;

        let mut freed = FreedSpace::default();
        for trim in plan {
            let bytes = self.of(trim)?;
            let replicas = metadata.partition(&trim.topic_partition())?.replicas.len() as u64;
            freed.disk_bytes = freed.disk_bytes.saturating_add(bytes.local.saturating_mul(replicas));
            freed.remote_bytes = freed.remote_bytes.saturating_add(bytes.remote);
        }
        Some(freed)
    }
}

impl FreedSpace {
    /// Says so in a full sentence.
    #[must_use]
    pub fn describe(self) -> String {
        let on_disk = format!("This frees about {} on the disks, counting all replicas", format_bytes(self.disk_bytes));
        match self.remote_bytes {
            0 => format!("{on_disk}."),
            bytes => format!("{on_disk}, and {} in remote storage.", format_bytes(bytes)),
        }
    }
}
