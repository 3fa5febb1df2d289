//! Reads and appends the entries of a catalog.
//!
//! An entry takes effect only when it is read back. A successful write is no proof, because its number may be free
//! again after an expiry. Each entry therefore has the checksum of its predecessor.

use bytes::Bytes;
use futures_util::FutureExt as _;
use ottla_collections::Order as _;
use ottla_protocol::records::crc32c;
use ottla_storage_api::log::StorageError;
use ottla_storage_api::remote::{BackupTime, HistoryId};
use serde::{Deserialize, Serialize};

use super::Backup;
use super::catalog::{Catalog, Point};
use super::change::Change;
use super::expiry::CHECKPOINT_ENTRIES;
use crate::files::checksummed::{self, CHECKSUM_BYTES, checksum_line};
use crate::remote::bucket::{Outcome, concurrently, damaged, unavailable};

/// The version of the backup's format.
const VERSION: u32 = 1;
/// How often one call tries again because another broker has taken the next number.
const MAX_CONFLICTS: usize = 32;

#[derive(Debug, Serialize, Deserialize)]
pub(super) struct Entry {
    version: u32,
    pub(super) point: Point,
    /// The number of the latest checkpoint, which may be this entry.
    checkpoint: u64,
    /// The checksum of the previous entry; `None` if there is none, or if it is lost.
    parent: Option<u32>,
    body: Body,
    #[serde(skip)]
    checksum: u32,
}

#[derive(Debug, Serialize, Deserialize)]
#[serde(rename_all = "snake_case")]
pub(super) enum Body {
    Checkpoint(Box<Catalog>),
    Changes(Vec<Change>),
}

/// A catalog that has been read up to some entry.
#[derive(Debug, Clone)]
pub(super) struct Head {
    pub(super) catalog: Catalog,
    checksum: u32,
}

/// Follows the catalog of one history, and appends to it.
///
/// Brokers append concurrently, without a lock: each one tries to create the object with the next number, which the
/// store grants to only one of them. The others read that entry and derive theirs again.
///
/// # Invariants
///
/// - `head` is `None` until a catalog of the own history has been read, and after it has disappeared.
/// - `head` contains only entries that have been read back from the store.
#[derive(Debug, Default)]
pub(super) struct Appender {
    head: Option<Head>,
    /// Whether the catalog has been read from scratch since the caller has reset this. Objects may then be missing.
    pub(super) has_reloaded: bool,
    /// The size of the entries that have been sent since the caller has reset this.
    pub(super) sent_bytes: u64,
}

/// Whose catalog is in a cluster's directory.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub(super) enum Owner {
    None,
    Own,
    Other,
}

fn encode(point: Point, checkpoint: u64, parent: Option<u32>, body: Body) -> Bytes {
    let mut entry = Entry { version: VERSION, point, checkpoint, parent, body, checksum: 0 };
    if let Body::Checkpoint(catalog) = &mut entry.body {
        catalog.mark_checkpoint(point);
        entry.checkpoint = point.number;
    }
    checksummed::encode(&entry).into()
}

impl Head {
    /// Applies consecutive entries up to the first that is lost. Returns `None` unless they start with a checkpoint.
    fn from_entries(entries: Vec<Option<Entry>>) -> Option<Self> {
        let mut entries = entries.into_iter();
        let Some(Some(Entry { body: Body::Checkpoint(catalog), checksum, .. })) = entries.next() else { return None };

        let mut head = Self { catalog: *catalog, checksum };
        for entry in entries {
            if !head.advance(entry) {
                break;
            }
        }

        Some(head)
    }

    /// Applies an entry. Returns `false` if it is lost, or is not the next one.
    pub(super) fn advance(&mut self, entry: Option<Entry>) -> bool {
        let Some(entry) = entry else { return false };
        if entry.parent != Some(self.checksum) {
            return false;
        }

        self.checksum = entry.checksum;
        match entry.body {
            Body::Checkpoint(catalog) => self.catalog = *catalog,
            Body::Changes(changes) => self.catalog.apply(entry.point, changes),
        }

        true
    }

    pub(super) const fn number(&self) -> u64 {
        self.catalog.point.number
    }
}

impl Backup {
    pub(super) fn entry_key(&self, number: u64) -> String {
        self.key(&format!("catalog/{number:020}"))
    }

    /// Returns the numbers of the entries from `first` on, sorted.
    pub(super) async fn list_entries(&self, first: u64) -> Outcome<Vec<u64>> {
        let keys = self.bucket.list_after(&self.key("catalog"), &self.entry_key(first.saturating_sub(1))).await?;
        let mut numbers: Vec<u64> = keys.iter().filter_map(|key| key.rsplit('/').next()?.parse().ok()).collect();
        numbers.order();
        Ok(numbers)
    }

    /// Returns `None` if the entry is missing or damaged.
    pub(super) async fn read_entry(&self, number: u64) -> Outcome<Option<Entry>> {
        let key = self.entry_key(number);
        let bytes = self.bucket.get_intact(&key, None, &|bytes| checksummed::verify(bytes).is_some()).await?;
        let Some(bytes) = bytes else { return Ok(None) };
        let json = bytes.slice(CHECKSUM_BYTES..);
        match serde_json::from_slice::<Entry>(&json) {
            Ok(entry) if entry.version == VERSION => {
                if entry.point.number != number {
                    return Ok(None);
                }
                Ok(Some(Entry { checksum: crc32c(&json), ..entry }))
            }
            // It must not count as damaged, or it would be replaced.
            Ok(_) | Err(_) => Err(unavailable(format!(
                "{key} does not have version {VERSION} of the backup's format; use the release that has written it"
            ))),
        }
    }

    pub(super) async fn read_entries(&self, numbers: Vec<u64>) -> Outcome<Vec<Option<Entry>>> {
        concurrently(numbers.into_iter().map(|number| self.read_entry(number).boxed()).collect()).await
    }

    /// Returns the catalog at the entry `last`, or else at the latest earlier one that can be read. `listed` are the
    /// numbers of all entries.
    pub(super) async fn read_catalog(&self, listed: &[u64], mut last: u64) -> Outcome<Option<Head>> {
        for &number in listed.iter().rev() {
            if number > last {
                continue;
            }
            let Some(entry) = self.read_entry(number).await? else { continue };
            last = entry.checkpoint.saturating_sub(1);

            let since_checkpoint = entry.checkpoint..number;
            let earlier = listed.iter().copied().filter(|other| since_checkpoint.contains(other)).collect();
            let mut entries = self.read_entries(earlier).await?;
            entries.push(Some(entry));

            // If the checkpoint is lost, continue with the entries before it.
            if let Some(head) = Head::from_entries(entries) {
                return Ok(Some(head));
            }
        }

        Ok(None)
    }

    /// Returns the history that owns the backup, if its catalog can be read.
    pub(super) async fn read_history(&self) -> Outcome<Option<HistoryId>> {
        let listed = self.list_entries(0).await?;
        Ok(self.read_catalog(&listed, u64::MAX).await?.and_then(|head| head.catalog.history()))
    }

    /// Returns the error for a catalog that can be read only up to `head`.
    pub(super) fn catalog_damage(&self, head: Option<&Head>) -> StorageError {
        match head {
            Some(head) => damaged(&self.entry_key(head.number() + 1), "it is missing or has a wrong checksum"),
            None => damaged(
                &self.key("catalog"),
                "it has no intact checkpoint. Put one back, or give the backup up with ottla backup delete",
            ),
        }
    }

    /// Returns the error for a directory with the backup of another history.
    pub(super) fn foreign_error(&self) -> StorageError {
        unavailable(format!(
            "{} has the backup of another cluster with the same id, so this cluster backs up nothing. If that cluster \
             has lost its disks, stop this one and run ottla restore. Otherwise use another prefix or cluster id, or \
             remove that backup with ottla backup delete",
            self.key("")
        ))
    }
}

impl Appender {
    /// Returns the catalog as of the last [`Self::sync`].
    pub(super) fn catalog(&self) -> Outcome<&Catalog> {
        let catalog = self.head.as_ref().map(|head| &head.catalog);
        catalog.ok_or_else(|| unavailable("the backup has disappeared from the store, and starts over".to_owned()))
    }

    /// Reads the new entries. If some are lost, continues the catalog with a checkpoint of what is known.
    pub(super) async fn sync(&mut self, backup: &Backup, history: HistoryId) -> Outcome<Owner> {
        if self.read_new(backup, history).await? { Ok(Owner::Own) } else { self.reload(backup, history).await }
    }

    /// Returns `false` unless the store continues the known entries.
    async fn read_new(&mut self, backup: &Backup, history: HistoryId) -> Outcome<bool> {
        let Some(head) = &mut self.head else { return Ok(false) };
        if head.catalog.history() != Some(history) {
            return Ok(false);
        }

        let listed = backup.list_entries(head.number()).await?;
        let Some((&first, new)) = listed.split_first() else { return Ok(false) };
        if first != head.number() || new.len() as u64 > 4 * CHECKPOINT_ENTRIES {
            return Ok(false);
        }

        if new.is_empty() {
            let line = backup.bucket.get(&backup.entry_key(first), Some(0..CHECKSUM_BYTES as u64)).await?;
            return Ok(line.is_some_and(|line| line == checksum_line(head.checksum)));
        }

        for entry in backup.read_entries(new.to_vec()).await? {
            if !head.advance(entry) {
                return Ok(false);
            }
        }

        Ok(true)
    }

    /// Like [`Self::sync`], but reads all entries since the latest checkpoint.
    pub(super) async fn reload(&mut self, backup: &Backup, history: HistoryId) -> Outcome<Owner> {
        self.has_reloaded = true;
        self.head.take_if(|head| head.catalog.history() != Some(history));

        for _ in 0..MAX_CONFLICTS {
            let listed = backup.list_entries(0).await?;
            let Some(&last) = listed.last() else {
                self.head = None;
                return Ok(Owner::None);
            };

            let stored = backup.read_catalog(&listed, last).await?;
            if stored.as_ref().is_some_and(|head| head.catalog.history() != Some(history)) {
                self.head = None;
                return Ok(Owner::Other);
            }

            if stored.as_ref().is_some_and(|head| head.number() == last) {
                self.head = stored;
                return Ok(Owner::Own);
            }

            // An entry that has expired since the listing is not lost.
            if backup.list_entries(0).await? != listed {
                continue;
            }

            // An entry is lost. Continue the catalog with a checkpoint of the latest state that is known.
            let known = self.head.iter().chain(&stored).filter(|head| head.number() <= last);
            let latest = known.max_by_key(|head| head.number()).ok_or_else(|| backup.catalog_damage(None))?;
            let catalog = latest.catalog.clone();
            let point = Point { number: last.saturating_add(1), ..catalog.point };
            self.write(backup, point.number, encode(point, 0, None, Body::Checkpoint(Box::new(catalog)))).await?;
        }

        Err(contention(backup))
    }

    /// Reads the catalog, or creates it as `new` if there is none. Fails if it belongs to another history.
    pub(super) async fn open(&mut self, backup: &Backup, new: Catalog, now: BackupTime) -> Outcome<()> {
        let history = new.history().expect("a new catalog has a valid history id");
        let mut owner = self.sync(backup, history).await?;
        if owner == Owner::None {
            let point = Point { number: 1, clock_ms: now.clock_ms, wall_ms: now.wall.get() };
            self.write(backup, point.number, encode(point, 0, None, Body::Checkpoint(Box::new(new)))).await?;
            owner = self.sync(backup, history).await?;
        }

        if owner == Owner::Other {
            return Err(backup.foreign_error());
        }
        self.catalog().map(drop)
    }

    /// Appends the entry that `build` derives from the latest catalog, if it returns one. It must tolerate a catalog
    /// that already has that entry. Without `now`, the entry has the time of its predecessor.
    pub(super) async fn append(
        &mut self,
        backup: &Backup,
        now: Option<BackupTime>,
        build: &(dyn Fn(&Catalog) -> Option<Body> + Sync),
    ) -> Outcome<()> {
        for _ in 0..MAX_CONFLICTS {
            let catalog = self.catalog()?;
            let history = catalog.history().expect("only a catalog of the own history is kept");
            let Some(body) = build(catalog) else { return Ok(()) };

            let now = now.unwrap_or(catalog.point.time());
            let number = catalog.point.number.saturating_add(1);
            let point = Point { number, clock_ms: now.clock_ms.max(catalog.point.clock_ms), wall_ms: now.wall.get() };
            let checkpoint = catalog.checkpoints.last().map_or(0, |last| last.point.number);

            let parent = self.head.as_ref().map(|head| head.checksum);
            let is_written = self.write(backup, number, encode(point, checkpoint, parent, body)).await?;
            if !self.read_new(backup, history).await? {
                self.reload(backup, history).await?;
            } else if is_written {
                return Ok(());
            }
        }

        Err(contention(backup))
    }

    /// Creates the entry `number`. Returns `false` if it already exists.
    async fn write(&mut self, backup: &Backup, number: u64, entry: Bytes) -> Outcome<bool> {
        self.sent_bytes += entry.len() as u64;
        backup.bucket.create(&backup.entry_key(number), entry).await
    }
}

fn contention(backup: &Backup) -> StorageError {
    unavailable(format!("{} changes faster than this node can read it", backup.key("catalog")))
}
