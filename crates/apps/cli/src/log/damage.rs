//! `ottla log verify` and `repair`.

use std::os::unix::fs::MetadataExt as _;

use ottla_storage::RealDisk;
use ottla_storage::damage::{Damage, Found};
use ottla_storage::stopped::{StoppedLogs, StoredSegment};
use serde::Serialize;

use super::{RepairArgs, Source, storage_error};
use crate::confirm::Confirm;
use crate::context::Context;
use crate::error::{Error, Exit, Result};
use crate::output::{Cell, Report, Table};
use crate::units::plural;

const METADATA_HINT: &str =
    "start the node while a majority of the other voters is running, so that it fetches the metadata from them";

#[derive(Debug, Serialize)]
struct DamagedRange<'a> {
    #[serde(skip)]
    segment: &'a StoredSegment,
    partition: &'a str,
    file: String,
    first_offset: i64,
    /// `None` if the damaged bytes are not known to hold records.
    last_offset: Option<i64>,
    position: u64,
    size_bytes: u64,
    /// The number of records in the range whose batch has a valid checksum.
    valid_records: u64,
    reason: String,
}

pub(super) fn verify(source: &Source, cx: &Context) -> Result<()> {
    let logs = source.open(false)?;
    let ranges = list(&logs, cx)?;
    if ranges.is_empty() {
        return Ok(());
    }

    Err(Error::new(Exit::CheckFailed, format!("found {}", plural(ranges.len(), "damaged range")))
        .hint("start Ottla on this directory, which repairs the damage from the other replicas")
        .hint("if no replica has an intact copy, give up the records with `ottla log repair`"))
}

pub(super) fn repair(args: &RepairArgs, cx: &Context) -> Result<()> {
    let RepairArgs { source, offset: selected, remove_valid_records, confirm } = args;
    let is_writable = !confirm.dry_run.is_set();
    if is_writable {
        check_owner(source)?;
    }
    let logs = source.open(is_writable)?;
    if logs.has_journal {
        return Err(Error::new(Exit::Unsafe, "the node has crashed, and its journal may hold the missing records")
            .hint("start the node, which replays the journal, and stop it again"));
    }
    let mut ranges = list(&logs, cx)?;
    if ranges.is_empty() {
        return Ok(());
    }
    if ranges.iter().any(|it| it.segment.is_metadata) {
        return Err(Error::new(Exit::Unsafe, "records of the metadata log cannot be given up; nothing was changed")
            .why("later records depend on them, and this node would disagree with the others about the cluster")
            .hint(METADATA_HINT)
            .hint("to repair the other logs, name their partition directories"));
    }
    if ranges.len() > 1 || !selected.is_empty() {
        let contains = |range: &DamagedRange<'_>, offset| {
            (range.first_offset..=range.last_offset.unwrap_or(range.first_offset)).contains(offset)
        };
        ranges.retain(|range| selected.iter().any(|offset| contains(range, offset)));
    }
    if ranges.is_empty() || ranges.iter().any(|it| it.partition != ranges[0].partition) {
        return Err(Error::new(Exit::Unsafe, "select the ranges of one partition to give up; nothing was changed")
            .why("another replica may still have the records of the other ranges")
            .hint("name the partition directory, and pass --offset for each range that the health check calls unrepairable"));
    }

    let offsets: i64 = ranges.iter().filter_map(|it| Some(it.last_offset? - it.first_offset + 1)).sum();
    cx.warn("Ottla repairs damage on its own if any replica has an intact copy. Continue only if none has.");
    let valid_records: u64 = ranges.iter().map(|range| range.valid_records).sum();
    cx.note(format!("The repair removes {} with a valid checksum.", plural(valid_records, "record")));
    if valid_records > 0 && is_writable && !remove_valid_records {
        confirm_valid_records(valid_records, *confirm, cx)?;
    }
    if !confirm.ask(cx, format!("Give up the records at {}?", plural(offsets, "offset")))? {
        return Ok(());
    }

    for of_segment in ranges.chunk_by(|a, b| a.segment.path == b.segment.path) {
        let is_selected = |damage: &Damage| of_segment.iter().any(|it| it.position == damage.bytes.start);
        let kept = of_segment[0]
            .segment
            .give_up_damage(&RealDisk::default(), is_selected)
            .map_err(|error| storage_error(&error))?;
        kept.iter().for_each(|path| cx.note(format!("Kept the removed bytes in {}.", path.display())));
    }
    cx.note("Start the node. It rebuilds the indexes, and consumers skip the offsets that were given up.");
    Ok(())
}

/// Asks separately about records that may be intact.
fn confirm_valid_records(count: u64, confirm: Confirm, cx: &Context) -> Result<()> {
    let records = format!("{} with a valid checksum", plural(count, "record"));
    let why = "their content may be intact, but their offsets or leader epochs cannot be verified";
    if !confirm.is_interactive() {
        return Err(Error::new(Exit::Unsafe, format!("the repair would remove {records}; nothing was changed"))
            .why(why)
            .hint("add --remove-valid-records to move them to a .cut file, where consumers cannot read them"));
    }

    confirm.ask(cx, format!("Remove {records} ({why})?")).map(drop)
}

/// Rejects a repair whose new files the node could not open, because they would belong to another user.
fn check_owner(source: &Source) -> Result<()> {
    let owner = source.path.metadata().map_err(|error| Error::file("open", &source.path, &error))?.uid();
    if owner == rustix::process::geteuid().as_raw() {
        return Ok(());
    }

    Err(Error::new(Exit::Unsafe, format!("{} belongs to another user", source.path.display()))
        .hint(format!("run this command as the node's user, for example with `sudo -u '#{owner}'`")))
}

/// Scans all segments, and prints and returns their damaged ranges.
fn list<'a>(logs: &'a StoppedLogs, cx: &Context) -> Result<Vec<DamagedRange<'a>>> {
    let mut ranges = Vec::new();
    let mut batches = 0_usize;
    let progress = cx.progress("Verifying segments", Some(logs.segments.len() as u64));
    for (done, segment) in (1..).zip(&logs.segments) {
        for found in segment.scan(&RealDisk::default()).map_err(|error| storage_error(&error))? {
            match found {
                Found::Batch(_) => batches += 1,
                Found::Damage(damage) => ranges.push(DamagedRange::new(segment, damage)?),
            }
        }

        progress.set_position(done);
    }

    drop(progress);

    let rows = ranges.iter().map(|range| {
        let last = range.last_offset.map_or("unknown".into(), Cell::from);
        [
            range.partition.into(),
            range.first_offset.into(),
            last,
            (&range.file).into(),
            range.position.into(),
            Cell::bytes(range.size_bytes),
            range.valid_records.into(),
            (&range.reason).into(),
        ]
    });

    let table = Table::new(["PARTITION", "FIRST", "LAST", "FILE", "POSITION", "SIZE", "VALID-RECORDS", "REASON"], rows);
    let summary = format!("No damage in {} with {batches} batches.", plural(logs.segments.len(), "file"));
    cx.print(&Report::new("DamagedRange", &ranges).table(table).if_empty(summary).with_warnings(&logs.warnings))?;
    Ok(ranges)
}

impl<'a> DamagedRange<'a> {
    fn new(segment: &'a StoredSegment, damage: Damage) -> Result<Self> {
        let valid_records =
            segment.count_valid_records(&RealDisk::default(), &damage).map_err(|error| storage_error(&error))?;

        let Damage { bytes, offsets, reason, .. } = damage;
        Ok(Self {
            segment,
            partition: &segment.partition,
            file: segment.path.file_name().unwrap_or_default().to_string_lossy().into_owned(),
            first_offset: offsets.start.get(),
            last_offset: (!offsets.is_empty()).then(|| offsets.end.get() - 1),
            position: bytes.start,
            size_bytes: bytes.end - bytes.start,
            valid_records,
            reason,
        })
    }
}
