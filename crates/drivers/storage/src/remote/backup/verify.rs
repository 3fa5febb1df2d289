//! Downloads every object that some restore point needs, and compares it with its checksums.

use std::sync::Arc;

use futures_util::{StreamExt as _, TryStreamExt as _, stream};
use ottla_storage_api::log::StorageErrorKind;

use super::Backup;
use super::catalog::{Catalog, Object};
use super::point::{At, SelectError};
use crate::remote::bucket::{Outcome, damaged};
use crate::remote::manifest::INDEXES;

/// The number of objects that are downloaded at a time.
const CONCURRENT_OBJECTS: usize = 8;

/// The progress or the result of [`Backup::verify`].
#[derive(Debug, Clone, PartialEq, Eq, Default)]
pub struct Verification {
    /// The number of objects that have been checked. A remote segment counts as one.
    pub objects: usize,
    /// Their size, without the catalog and the indexes.
    pub checked_bytes: u64,
    /// The size of all objects, in the same terms.
    pub total_bytes: u64,
    /// Describes each missing or damaged object. Empty until the end.
    pub errors: Vec<String>,
}

enum Item {
    Entry(u64),
    Object(Arc<str>, Object),
    Segment(Arc<str>, u64),
}

impl Item {
    fn is_needed(&self, catalog: &Catalog) -> bool {
        match self {
            Self::Entry(number) => *number >= catalog.first_entry(),
            Self::Object(name, _) => catalog.objects.get(name).is_some_and(|it| catalog.is_retained(it.unused_since)),
            Self::Segment(stem, _) => catalog.segments.get(stem).is_some_and(|it| catalog.is_retained(it.unused_since)),
        }
    }

    const fn size_bytes(&self) -> u64 {
        match self {
            Self::Entry(_) => 0,
            Self::Object(_, Object { size_bytes, .. }) | Self::Segment(_, size_bytes) => *size_bytes,
        }
    }
}

impl Backup {
    /// Verifies all restore points, including their remote segments. Calls `on_progress` after each object.
    ///
    /// # Errors
    /// A request has failed, or there is no readable catalog.
    pub async fn verify(&self, mut on_progress: impl FnMut(&Verification)) -> Result<Verification, SelectError> {
        let catalog = self.load(At::Latest).await?.catalog;
        let mut items: Vec<Item> = (catalog.first_entry()..=catalog.point.number).map(Item::Entry).collect();
        items.extend(catalog.objects.iter().map(|(name, object)| Item::Object(Arc::clone(name), *object)));
        for (stem, segment) in &catalog.segments {
            items.extend(segment.size_bytes.map(|size_bytes| Item::Segment(Arc::clone(stem), size_bytes)));
        }
        items.retain(|item| item.is_needed(&catalog));

        let mut result = Verification { total_bytes: items.iter().map(Item::size_bytes).sum(), ..Default::default() };
        let mut failed = Vec::new();
        let checks = stream::iter(&items).map(|item| async move { (item, self.verify_item(item).await) });
        let mut checks = checks.buffer_unordered(CONCURRENT_OBJECTS);
        while let Some((item, outcome)) = checks.next().await {
            match outcome {
                Err(error) if error.kind == StorageErrorKind::RemoteCorrupt => failed.push((item, error.detail)),
                other => other?,
            }

            result.objects += 1;
            result.checked_bytes += item.size_bytes();
            on_progress(&result);
        }
        result.errors = self.describe_failures(failed).await?;
        Ok(result)
    }

    /// Returns the messages for those items that have failed their check and are still needed.
    async fn describe_failures(&self, failed: Vec<(&Item, String)>) -> Result<Vec<String>, SelectError> {
        // A running cluster deletes the objects that expire meanwhile.
        let latest = self.load(At::Latest).await?;

        // Expire everything before the commit point in a copy, to see what the latest restore point needs.
        let mut current = self.load_commit_point(&latest).await?.catalog;
        current.floor = current.point.number;
        current.mark_checkpoint(current.point);

        let mut errors = Vec::new();
        for (item, mut reason) in failed {
            if !item.is_needed(&latest.catalog) {
                continue;
            }

            let is_listed_object = matches!(item, Item::Object(name, _) if current.objects.contains_key(name));
            if is_listed_object && !item.is_needed(&current) {
                reason.push_str(". Only earlier restore points use it, until they expire or are purged");
            }
            errors.push(reason);
        }

        errors.extend(latest.damage);
        Ok(errors)
    }

    async fn verify_item(&self, item: &Item) -> Outcome<()> {
        let (key, is_intact) = match item {
            Item::Entry(number) => (self.entry_key(*number), self.read_entry(*number).await?.is_some()),
            Item::Object(name, object) => {
                let key = self.key(name);
                let bytes = self.bucket.get_intact(&key, None, &|bytes| object.matches(bytes)).await?;
                (key, bytes.is_some())
            }
            Item::Segment(stem, _) => {
                let mut batches = self.segment_batches(stem.to_string());
                while batches.try_next().await?.is_some() {}
                (self.segment_key(stem, INDEXES), self.has_intact_indexes(stem).await?)
            }
        };
        if is_intact { Ok(()) } else { Err(damaged(&key, "it is missing or has a wrong checksum")) }
    }
}
