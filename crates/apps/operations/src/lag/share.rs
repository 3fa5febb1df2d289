//! The causes and the advice that differ for share groups, which have neither owners nor commits.

use ottla_lag::{Delivery, GroupLag, Holder, PartitionLag, Verdict};

use crate::shell::{shell_flag, shell_word};
use crate::text::plural;

/// Names the member that holds records, as `client id (host)`, or by its id if it has left the group.
#[must_use]
pub fn holder_name(lag: &GroupLag, holder: &Holder) -> String {
    match lag.group.member(&holder.member_id) {
        Some(member) => format!("{} ({})", member.client_id, member.host),
        None => format!("former member {}", holder.member_id),
    }
}

/// Returns the cause and the advice for a partition, or `None` if those for a consumer group apply.
pub(super) fn describe(lag: &GroupLag, partition: &PartitionLag) -> Option<(String, Option<String>)> {
    let delivery = partition.share.as_ref()?.delivery.clone().unwrap_or_default();
    let group = shell_word(&lag.group.id);
    let name = &partition.partition;
    let start = partition.committed.map_or_else(|| "none".to_owned(), |offset| offset.to_string());
    let oldest = format!("The record at offset {start} of {name} has been the oldest for at least 30 s");
    let (cause, advice): (String, String) = match partition.conclusive_verdict() {
        Some(Verdict::CatchingUp) => return Some(("The backlog is not growing.".into(), None)),
        None => (
            "The members may or may not be keeping up: the start offset has not moved twice yet.".into(),
            "Observe the group for longer.".into(),
        ),
        Some(Verdict::NoMembers) => {
            ("The group has no members, so nothing consumes these records.".into(), "Start a share consumer.".into())
        }
        Some(Verdict::NoStartOffset) => (
            format!("The group has no start offset in {name} yet, so its backlog depends on share.auto.offset.reset."),
            if partition.share.as_ref().is_some_and(|it| it.members > 0) {
                format!(
                    "A member's first fetch chooses the offset. If `ottla cluster health` reports lost state, stop the \
                     members and run `ottla group seek {group}`."
                )
            } else {
                format!("Start a share consumer, or choose the offset with `ottla group seek {group}`.")
            },
        ),
        Some(Verdict::OffsetBeyondEnd) => (
            format!("The start offset of {name} is {start}, which is beyond the end of its log."),
            format!("Stop the consumers, and reset the offsets with `ottla group seek {group}`."),
        ),
        Some(Verdict::RecordsDeleted) => (
            format!("Records of {name} were deleted before the group had finished them."),
            "The group skips them. Increase the retention, or consume faster.".into(),
        ),
        Some(Verdict::DeadLettersFailing) => (
            format!(
                "The dead letters of {name} cannot be written: {}. The broker keeps trying, and stops delivering once \
                 the window is full.",
                delivery.dead_letter_error.as_deref()?.trim_end_matches('.')
            ),
            format!(
                "Create or repair the dead-letter topic, which `ottla config get {}` names.",
                shell_flag("group", &lag.group.id)
            ),
        ),
        Some(Verdict::RecordFailing) => {
            let record = delivery.failing_record()?;
            (
                format!(
                    "One record keeps failing: offset {} of {name} has been delivered {} of at most {} times.",
                    record.offset, record.delivery_count, record.delivery_count_limit
                ),
                "Check why the consumers release it or crash. After its last delivery, it goes to the dead-letter \
                 topic, or is dropped if the group has none."
                    .into(),
            )
        }
        Some(Verdict::WindowFull) => (
            format!(
                "{oldest}, and {}. The window behind it is full, so no new records are delivered.",
                wait(lag, &delivery)
            ),
            "Finish or reject that record sooner, or raise share.partition.max.record.locks.".into(),
        ),
        Some(Verdict::SlowRecord) => (
            format!("{oldest}, and {}. Later records can still be delivered.", wait(lag, &delivery)),
            "This is normal for a long job. Otherwise, check whether the consumer hangs.".into(),
        ),
        Some(Verdict::NotFetching) => (
            format!("{oldest}, but no member has acquired it."),
            "Check whether the consumers are busy, paused or hung, and whether `ottla cluster health` reports damaged \
             records that the leader cannot deliver."
                .into(),
        ),
        Some(Verdict::Stalled) => (
            format!("{oldest}."),
            "Check whether that record takes long or keeps failing, and whether the consumers hang.".into(),
        ),
        Some(Verdict::SlowerThanProducers) => (
            "The members finish records, but records arrive faster.".into(),
            "Add members. A share group can have more members than partitions.".into(),
        ),
        Some(
            Verdict::Unknown
            | Verdict::PartitionOffline
            | Verdict::CaughtUp
            | Verdict::Rebalancing
            | Verdict::NoOwner
            | Verdict::OpenTransaction
            | Verdict::StuckAtOffset
            | Verdict::NotCommitting,
        ) => return None,
    };
    Some((cause, Some(advice)))
}

/// Says what the record at the start offset waits for.
fn wait(lag: &GroupLag, delivery: &Delivery) -> String {
    match delivery.holders.iter().find(|it| Some(it.first_offset) == delivery.start_offset) {
        Some(holder) => format!("{} holds it", holder_name(lag, holder)),
        None => format!("no member holds it ({} in backoff)", plural(delivery.delayed_records, "record")),
    }
}
