//! Prints the plan of a topic's restore, and its warnings.

use std::cell::RefCell;
use std::io::{self, Write, stderr, stdout};

use ottla_cli::{Progress, format_time};
use ottla_engine::config::topic::restore::RESTORE_ID;
use ottla_operations::shell::Command;
use ottla_operations::text::plural;
use ottla_operations::units::format_bytes;
use ottla_restore::topic::{Definition, Group, GroupOffsets, Notice, TopicRestore};
use ottla_restore::{Deletion, Loss};

pub(super) fn print_source(plan: &TopicRestore, name: &str) -> io::Result<()> {
    let mut out = stdout().lock();
    let restore = &plan.restore;
    let point = restore.point.summary();
    writeln!(
        out,
        "Source: the topic {} at restore point {} of the cluster {}.",
        plan.topic.name,
        point.entry,
        restore.backup.cluster_id()
    )?;

    if let Some(deletion) = &plan.deletion {
        print_deletion(&mut out, plan, deletion)?;
    } else if let Some(at) = restore.complete_at {
        writeln!(
            out,
            "It is complete up to {}, and has records up to {}.",
            format_time(at.get()),
            format_time(point.latest.wall.get())
        )?;

        if let Some(lag) = restore.describe_lag() {
            writeln!(out, "Warning: {lag}.")?;
        }
    }

    if let Some(damage) = &restore.damage {
        writeln!(out, "Lost: the later restore points: {damage}")?;
    }
    writeln!(out, "\nPARTITION  {:>14}  {:>14}  {:>10}", "START", "END", "SIZE")?;

    for partition in plan.partitions() {
        let size = format_bytes(partition.total_bytes());
        writeln!(
            out,
            "{:>9}  {:>14}  {:>14}  {size:>10}",
            partition.log.partition.get(),
            partition.offsets.start.get(),
            partition.offsets.end.get()
        )?;
    }

    for (topic, restored) in &restore.partitions {
        for Loss { offsets, reason } in &restored.losses {
            let last = offsets.end.get() - 1;
            writeln!(
                out,
                "Lost: {}-{}, offsets {} to {last}: {reason}",
                topic.name, restored.log.partition, offsets.start
            )?;
        }
    }

    for missing in plan.missing() {
        writeln!(out, "Missing: {missing}.")?;
    }

    writeln!(out, "\nTarget: the topic {name}.")
}

fn print_deletion(out: &mut impl Write, plan: &TopicRestore, deletion: &Deletion) -> io::Result<()> {
    if let Some(topic) = &deletion.topic {
        writeln!(out, "It had the id {}, and was deleted at {}.", plan.topic.id, format_time(topic.deleted_at_ms))?;
    }
    if plan.check_complete().is_ok() {
        writeln!(out, "The backup has its records up to the deletion.")?;
    }

    for leader in &deletion.absent_leaders {
        writeln!(
            out,
            "Warning: followers have uploaded the partitions that broker {leader} led. As in any failover, the last \
             writes with acks=1 may be missing."
        )?;
    }
    if plan.may_lack_offsets() {
        writeln!(out, "Warning: the backup may lack the groups' last offsets. Check them with `ottla group lag`.")?;
    }
    Ok(())
}

pub(super) fn print_target(topic: &Definition<'_>, groups: &[(Group, GroupOffsets)]) -> io::Result<()> {
    let mut out = stdout().lock();
    writeln!(out, "  replication factor {}", topic.replication_factor)?;

    for (key, value) in topic.overrides.iter().filter(|(key, _)| *key != RESTORE_ID) {
        writeln!(out, "  {key}={value}")?;
    }

    for (group, offsets) in groups {
        let kind = if group.is_share { "share group" } else { "group" };
        let partitions = plural(offsets.len(), "partition");
        writeln!(out, "  the offsets of the {kind} {} in {partitions}", group.id.escape_debug())?;
    }

    writeln!(out)
}

/// Prints a notice of the restore of `topic`. A closed output must not interrupt that restore.
pub(super) fn print_notice(topic: &str, notice: Notice<'_>, progress: &RefCell<Option<Progress>>) {
    let bar = progress.take();
    if let Notice::Copied { done_bytes, total_bytes } = notice {
        let bar = bar.unwrap_or_else(|| Progress::on_stderr("Restoring"));
        bar.set_bytes(done_bytes, total_bytes);
        progress.replace(Some(bar));
        return;
    }
    drop(bar);

    _ = match notice {
        Notice::Copied { .. } => Ok(()),
        Notice::AbortedTransactions(count) => {
            writeln!(stdout(), "Aborted {} at the ends of partitions.", plural(count, "open transaction"))
        }
        Notice::AwaitsGroups(ids) => {
            writeln!(stderr(), "Waiting until these groups have given up their old positions: {ids}")
        }
        Notice::RemovedMembers { group, count } => {
            writeln!(stderr(), "Made {} of the group {} rejoin.", plural(count, "member"), group.escape_debug())
        }
        Notice::KeptMember { group, error } => {
            writeln!(stderr(), "Warning: cannot make a member of {} rejoin: {error}", group.escape_debug())
        }
        Notice::SkippedGroup { group, offsets, error } => print_skipped(topic, group, offsets, error),
        Notice::Unassigned(error) => writeln!(stderr(), "Warning: {error}."),
    };
}

fn print_skipped(topic: &str, group: &Group, offsets: &GroupOffsets, error: &ottla_client::Error) -> io::Result<()> {
    let mut out = stderr().lock();
    writeln!(out, "Warning: skipped the offsets of the group {}: {error}", group.id.escape_debug())?;
    writeln!(out, "To set them, stop its members, and run:")?;

    let offsets = Vec::from_iter(offsets.iter().map(|(partition, it)| format!("{topic}-{partition}={}", it.offset)));
    writeln!(out, "  {}", Command::new("group seek").arg(&group.id).option("--offsets", offsets.join(",")))
}

/// The cleaner starts with the publication, and also covers what the source had in its active segments.
pub(super) fn note_compaction(topic: &Definition<'_>) -> io::Result<()> {
    let is_compacted = topic.effective.get("cleanup.policy").is_some_and(|policy| policy.contains("compact"));
    if is_compacted && topic.effective.get("min.compaction.lag.ms").is_none_or(|lag| lag.trim() == "0") {
        writeln!(
            stderr(),
            "Compaction starts at once, and removes superseded values and records without a key. To keep the recent \
             ones, pass -c min.compaction.lag.ms=7d."
        )?;
    }

    Ok(())
}
