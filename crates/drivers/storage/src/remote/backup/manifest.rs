//! The objects in the backup of one partition. None of them is ever overwritten.
//!
//! | name | content |
//! |---|---|
//! | `<leader epoch>-<metadata offset>-0.claim` | nothing; tells earlier leaders to delete no further object |
//! | `<leader epoch>-<sequence>-<number>.log` | batches |
//! | `<leader epoch>-<sequence>-0.json` | a [`LogManifest`]; the one with the highest name counts |

use std::fmt;
use std::ops::Range;

use bytes::Bytes;
use ottla_protocol::ids::{LeaderEpoch, Offset};
use ottla_protocol::log::{EpochCache, LogId};
use serde::{Deserialize, Serialize};

use super::Backup;
use crate::remote::bucket::{Outcome, damaged};

#[derive(Debug, Clone, Copy, PartialEq, Eq, PartialOrd, Ord)]
pub(super) enum Kind {
    Claim,
    Batches,
    Manifest,
}

/// The name of an object. Later objects have higher names.
#[derive(Debug, Clone, Copy, PartialEq, Eq, PartialOrd, Ord)]
pub(super) struct Name {
    pub(super) leader_epoch: i32,
    pub(super) sequence: u64,
    pub(super) kind: Kind,
    pub(super) number: u32,
}

impl Kind {
    const fn suffix(self) -> &'static str {
        match self {
            Self::Claim => "claim",
            Self::Batches => "log",
            Self::Manifest => "json",
        }
    }
}

impl Name {
    /// Parses the last component of a key.
    pub(super) fn parse(key: &str) -> Option<Self> {
        let (stem, suffix) = key.rsplit('/').next()?.split_once('.')?;
        let kind = [Kind::Claim, Kind::Batches, Kind::Manifest].into_iter().find(|kind| kind.suffix() == suffix)?;
        let (leader_epoch, rest) = stem.split_once('-')?;
        let (sequence, number) = rest.split_once('-')?;
        Some(Self {
            leader_epoch: leader_epoch.parse().ok()?,
            sequence: sequence.parse().ok()?,
            kind,
            number: number.parse().ok()?,
        })
    }

    /// For a claim, returns an end offset of the metadata log at which the topic existed.
    pub(super) fn claimed_at(self) -> Option<Offset> {
        (self.kind == Kind::Claim).then(|| Offset::new(self.sequence.cast_signed()))
    }
}

impl fmt::Display for Name {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        write!(f, "{}-{}-{}.{}", self.leader_epoch, self.sequence, self.number, self.kind.suffix())
    }
}

/// The state of a partition at one time. Stored as a line of JSON, followed by a line with its CRC-32C.
#[derive(Debug, Clone, Default, Serialize, Deserialize)]
pub(super) struct LogManifest {
    pub(super) timestamp_ms: i64,
    pub(super) log_start_offset: i64,
    /// The records from the log start offset up to this one are in remote segments.
    pub(super) uploaded_end: i64,
    pub(super) log_end_offset: i64,
    /// Each leader epoch with its first offset.
    pub(super) leader_epochs: Vec<(i32, i64)>,
    /// The other records, without gaps. The first part may start earlier.
    pub(super) parts: Vec<Part>,
    /// Committed records that the partition has lost since they were backed up. They are kept for the operator.
    pub(super) abandoned: Vec<Part>,
}

/// An object with batches.
#[derive(Debug, Clone, Serialize, Deserialize)]
pub(super) struct Part {
    pub(super) name: String,
    pub(super) start: i64,
    pub(super) end: i64,
    pub(super) size_bytes: u64,
    pub(super) crc32c: u32,
}

impl Part {
    pub(super) const fn offsets(&self) -> Range<Offset> {
        Offset::new(self.start)..Offset::new(self.end)
    }
}

impl LogManifest {
    pub(super) const fn offsets(&self) -> Range<Offset> {
        Offset::new(self.log_start_offset)..Offset::new(self.log_end_offset)
    }

    pub(super) fn epochs(&self) -> EpochCache {
        EpochCache::from_entries(
            self.leader_epochs.iter().map(|(epoch, at)| (LeaderEpoch::new(*epoch), Offset::new(*at))),
        )
    }

    pub(super) fn encode(&self) -> Bytes {
        let json = serde_json::to_string(self).expect("a manifest has no maps");
        format!("{json}\n{}\n", crc32c::crc32c(json.as_bytes())).into()
    }

    fn decode(bytes: &[u8]) -> Option<Self> {
        let (json, checksum) = str::from_utf8(bytes).ok()?.trim_end().split_once('\n')?;
        serde_json::from_str(json).ok().filter(|_| checksum.parse() == Ok(crc32c::crc32c(json.as_bytes())))
    }
}

impl Backup {
    /// Returns the names and sizes of a partition's objects, sorted. Ignores unknown objects.
    pub(super) async fn list_log(&self, log: LogId) -> Outcome<Vec<(Name, u64)>> {
        let objects = self.bucket.list(&self.log_dir(log)).await?;
        let mut objects: Vec<_> = objects.iter().filter_map(|(key, size)| Some((Name::parse(key)?, *size))).collect();
        objects.sort_unstable();
        Ok(objects)
    }

    pub(super) fn key(&self, log: LogId, name: impl fmt::Display) -> String {
        format!("{}/{name}", self.log_dir(log))
    }

    /// Downloads the latest manifest among `objects`, if there is one.
    pub(super) async fn read_manifest(&self, log: LogId, objects: &[(Name, u64)]) -> Outcome<Option<LogManifest>> {
        let Some((name, _)) = objects.iter().rfind(|(name, _)| name.kind == Kind::Manifest) else { return Ok(None) };
        let key = self.key(log, name);
        let manifest = LogManifest::decode(&self.bucket.require(&key, None).await?);
        manifest.map(Some).ok_or_else(|| damaged(&key, "its checksum is wrong"))
    }
}

/// Returns the epoch of the leader that has written the latest manifest among the sorted `objects`.
pub(super) fn writer_of(objects: &[(Name, u64)]) -> Option<LeaderEpoch> {
    objects.iter().rfind(|(name, _)| name.kind == Kind::Manifest).map(|(name, _)| LeaderEpoch::new(name.leader_epoch))
}

/// Returns whether a part is among the sorted `objects`, with the right size.
pub(super) fn exists(part: &Part, objects: &[(Name, u64)]) -> bool {
    Name::parse(&part.name).is_some_and(|name| objects.binary_search(&(name, part.size_bytes)).is_ok())
}
