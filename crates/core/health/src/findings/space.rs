//! Says what fills a volume, and computes the commands that make room on it.
//!
//! A command is offered only if it is enough, and only for a topic whose records its retention would remove anyway.

use std::time::Duration;

use ottla_config::topic;
use ottla_extension::volume::{Cleanup, Forecast, TopicGrowth, TopicSpace, VolumeUsage};
use ottla_planner::Disk;
use ottla_text::shell::Command;
use ottla_text::{format_bytes, format_duration};

use crate::remedy::Remedy;

/// Also the smallest `segment.bytes`.
const MIB: u64 = 1 << 20;
/// A topic is a cause of the growth if it has at least one part in this many of it.
const CAUSE_SHARE: u64 = 10;

/// Returns the time that is left, without more precision than the forecast has.
pub(super) fn time_left(forecast: &Forecast) -> String {
    let seconds = forecast.full_in_seconds.max(1);
    let unit_seconds = match seconds {
        ..120 => 1,
        120..7200 => 60,
        7200.. => 3600,
    };
    format_duration(Duration::from_secs(seconds / unit_seconds * unit_seconds))
}

/// Returns sentences, each after a space, that name what grows.
pub(super) fn describe_growth(forecast: &Forecast) -> String {
    let mut topics = Vec::new();
    for TopicGrowth { space, bytes_per_second } in &forecast.growing {
        let hold = if space.cleanup == Cleanup::Held { ", and its retention waits for groups" } else { "" };
        topics.push(format!("{} ({}/s{hold})", space.topic, format_bytes(*bytes_per_second)));
    }

    let mut text = String::new();
    if !topics.is_empty() {
        text += &format!(" The topics that grow most are: {}.", topics.join(", "));
    }
    if forecast.other_bytes_per_second > 0 {
        text += &format!(" Other programs add {}/s.", format_bytes(forecast.other_bytes_per_second));
    }
    text
}

/// Returns sentences, each after a space, that name what takes the space.
pub(super) fn describe_contents(usage: &VolumeUsage) -> String {
    let describe = |space: &TopicSpace| format!("{} ({})", space.topic, format_bytes(space.size_bytes));
    let topics = Vec::from_iter(usage.largest.iter().map(describe));

    let mut text = String::new();
    if !topics.is_empty() {
        text += &format!(" The largest topics are: {}.", topics.join(", "));
    }

    let other_bytes = usage.total_bytes.saturating_sub(usage.usable_bytes).saturating_sub(usage.log_bytes);
    if other_bytes > usage.log_bytes {
        text += &format!(" Files other than records take {}.", format_bytes(other_bytes));
    }
    text
}

/// Returns whether other programs add more than the topics do.
pub(super) fn is_mostly_others(forecast: &Forecast) -> bool {
    forecast.other_bytes_per_second > topic_bytes_per_second(forecast)
}

fn topic_bytes_per_second(forecast: &Forecast) -> u64 {
    forecast.growing.iter().map(|growth| growth.bytes_per_second).fold(0, u64::saturating_add)
}

/// Adds a step that shrinks one topic so far that the volume is no longer nearly full, if a topic is large enough.
pub(super) fn offer_shrinking(remedy: Remedy, usage: &VolumeUsage) -> Remedy {
    let needed_bytes = wanted_free_bytes(usage).saturating_sub(usage.usable_bytes);
    let suffices = |space: &&TopicSpace| needed_bytes > 0 && space.size_bytes > needed_bytes && space.partitions > 0;

    for space in usage.largest.iter().filter(suffices) {
        let topic = &space.topic;
        let kept_bytes = (space.size_bytes - needed_bytes) / space.partitions;
        match space.cleanup {
            Cleanup::Retention => {
                // The size is spread over offsets, of which some may be transaction markers.
                let kept_offsets = u128::from(space.records) * u128::from(kept_bytes) / u128::from(space.size_bytes);
                let position = if kept_offsets == 0 { "@latest".to_owned() } else { format!("@latest-{kept_offsets}") };
                let text = format!("If the oldest records of {topic} are not needed, delete them for good:");
                return remedy.then_run(text, Command::new("topic trim").arg(topic).option("--before", position));
            }
            // Only closed segments leave the disk.
            Cleanup::Tiering if kept_bytes > space.segment_bytes => {
                let setting = format!("local.retention.bytes={}", kept_bytes - space.segment_bytes);
                let text = format!("Or keep less of {topic} on the disks. Its records stay in remote storage:");
                return remedy.then_run(text, Command::new("config set").option("--topic", topic).arg(setting));
            }
            Cleanup::Tiering | Cleanup::Held | Cleanup::Managed => {}
        }
    }
    remedy
}

/// Adds a step for each topic that causes the growth, with a limit at which it stops before the volume is nearly full.
pub(super) fn offer_limits(mut remedy: Remedy, usage: &VolumeUsage) -> Remedy {
    let Some(forecast) = usage.forecast.as_ref().filter(|forecast| !is_mostly_others(forecast)) else { return remedy };
    let min_rate = topic_bytes_per_second(forecast) / CAUSE_SHARE;
    let causes = Vec::from_iter(forecast.growing.iter().filter(|growth| growth.bytes_per_second >= min_rate));

    let spare_bytes = usage.usable_bytes.saturating_sub(wanted_free_bytes(usage));
    for growth in &causes {
        let topic = &growth.space.topic;
        let (property, text) = match growth.space.cleanup {
            Cleanup::Retention => (
                topic::RETENTION_BYTES.name,
                format!("Or limit the size of {topic}. Its oldest records are then deleted, even if they are unread:"),
            ),
            Cleanup::Tiering => (
                topic::LOCAL_RETENTION_BYTES.name,
                format!("Or limit the size of {topic} on the disks. Its records stay in remote storage:"),
            ),
            Cleanup::Held => {
                remedy = remedy.then(format!("Or let the groups that {topic} waits for consume it."));
                continue;
            }
            Cleanup::Managed => continue,
        };

        let Some(limit) = SizeLimit::within(spare_bytes / causes.len() as u64, growth) else { continue };
        let mut command = Command::new("config set").option("--topic", topic);
        command = command.arg(format!("{property}={}MiB", limit.retention_bytes / MIB));
        if limit.segment_bytes < growth.space.segment_bytes {
            command = command.arg(format!("segment.bytes={}MiB", limit.segment_bytes / MIB));
        }
        remedy = remedy.then_run(text, command);
    }
    remedy
}

/// Returns the free space that a remedy aims at: half as much again as a nearly full volume has.
fn wanted_free_bytes(usage: &VolumeUsage) -> u64 {
    let empty = Disk { total_bytes: usage.total_bytes, usable_bytes: usage.total_bytes, ..Disk::default() };
    usage.total_bytes.saturating_sub(empty.capacity_bytes()) / 2 * 3
}

/// The configs that limit the size of each partition.
struct SizeLimit {
    retention_bytes: u64,
    segment_bytes: u64,
}

impl SizeLimit {
    /// Returns the limit with which a topic grows by at most `spare_bytes`, if there is one.
    fn within(spare_bytes: u64, growth: &TopicGrowth) -> Option<Self> {
        let space = &growth.space;
        let undeleted_bytes = growth.bytes_per_second.saturating_mul(space.deletion_delay_seconds);
        let peak_bytes = spare_bytes.saturating_add(space.size_bytes).checked_sub(undeleted_bytes)?;
        let partition_bytes = peak_bytes.checked_div(space.partitions)?;

        // A partition exceeds its retention by up to its oldest segment, which may still have the present size.
        let segment_bytes = space.segment_bytes.min(partition_bytes / 4).max(MIB);
        let oldest_bytes = space.segment_bytes.min(space.size_bytes / space.partitions).max(segment_bytes);
        let retention_bytes = partition_bytes.checked_sub(oldest_bytes)?;
        (retention_bytes >= MIB).then_some(Self { retention_bytes, segment_bytes })
    }
}
