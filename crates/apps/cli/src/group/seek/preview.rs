//! Shows the plan of a seek.

use ottla_operations::changes::GroupSeeks;
use ottla_operations::positions::explain_position;
use ottla_operations::seek::Seek;
use serde::Serialize;

use crate::output::{Cell, Report, Table};
use crate::units::{Position, plural, up_to_records};

#[derive(Serialize)]
struct Item<'a> {
    group: &'a str,
    #[serde(flatten)]
    seek: &'a Seek,
    /// The time in `--to`.
    time_ms: Option<i64>,
}

/// `is_one_group` is whether the user has named exactly one group, so that the table needs no column for it.
pub(super) fn preview(plans: &[GroupSeeks], to: Option<Position>, is_one_group: bool) -> Report {
    let time_ms = to.and_then(Position::time_ms);
    let mut items = Vec::new();
    for GroupSeeks { group, seeks, .. } in plans {
        items.extend(seeks.iter().map(|seek| Item { group, seek, time_ms }));
    }

    let report = Report::new("Seek", &items).table(table(&items, is_one_group));
    if items.is_empty() {
        return report.if_empty("No group has offsets to move.");
    }

    let seeks = Vec::from_iter(items.iter().map(|item| item.seek));
    let clamped = seeks.iter().filter(|seek| seek.is_clamped).count();
    let warning =
        format!("the position is outside the log in {}; the nearest offset is used", plural(clamped, "partition"));
    report
        .lines(to.and_then(explain_position).into_iter().chain([summary(&seeks, to, plans.len())]))
        .with_warnings((clamped > 0).then_some(warning))
}

fn table(items: &[Item<'_>], is_one_group: bool) -> Table {
    let header = ["GROUP", "TOPIC", "PARTITION", "COMMITTED", "NEW", "REPLAY", "SKIP", "NEW-LAG"];
    let rows = items.iter().map(|&Item { group, seek, .. }| {
        let [replayed, skipped, lag] = [seek.replayed_records, seek.skipped_records, seek.lag_records].map(Cell::count);
        [
            Cell::from(group),
            (*seek.topic).into(),
            seek.partition.into(),
            seek.committed_offset.into(),
            seek.new_offset.into(),
            replayed,
            skipped,
            lag,
        ]
    });

    if is_one_group {
        let [_, header @ ..] = header;
        Table::new(header, rows.map(|[_, row @ ..]| row))
    } else {
        Table::new(header, rows)
    }
}

fn summary(seeks: &[&Seek], to: Option<Position>, group_count: usize) -> String {
    let subject = if group_count == 1 { "The group".to_owned() } else { format!("The {group_count} groups") };
    let total = |count: fn(&Seek) -> u64| seeks.iter().map(|seek| u128::from(count(seek))).sum::<u128>();
    if seeks.iter().all(|seek| seek.committed_offset.is_none()) {
        return format!("{subject} will start {} behind.", up_to_records(total(|it| it.lag_records)));
    }

    let is_counted = matches!(to, Some(Position::Shift(_))) && !seeks.iter().any(|it| it.is_clamped || it.is_share);
    let records = |count: u128| if is_counted { plural(count, "record") } else { up_to_records(count) };
    let replayed = records(total(|it| it.replayed_records));
    let skipped = records(total(|it| it.skipped_records));

    let mut summary = format!("{subject} will consume {replayed} again, and skip {skipped}.");
    if seeks.iter().any(|seek| seek.is_share && seek.committed_offset.is_some()) {
        summary += " A share group forgets its acknowledgements and delivery counts, which an undo does not restore.";
    }
    summary
}
