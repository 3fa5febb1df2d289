//! The metrics of log directories, disk jobs and open files.

use ottla_extension::problem::{DamageProblem, NodeProblem, Outlook};
use ottla_storage_api::log::LogDirUsage;

use super::definition::{Metric, counter, gauge};
use super::page::Page;
use super::scrape::Scrape;

pub(super) const METRICS: &[Metric] = &[
    gauge("ottla_log_dir_online", "1 if a log directory is usable, or 0 after it has failed", |s, out| {
        by_log_dir(s, out, |log_dir| Some(log_dir.is_online.into()))
    })
    .labels(&["path"])
    .jmx("kafka.log:type=LogManager,name=LogDirectoryOffline,logDirectory=*"),
    gauge("ottla_log_dir_size_bytes", "Size of the segments in a log directory", |s, out| {
        by_log_dir(s, out, |log_dir| Some(log_dir.logs.iter().map(|(_, size_bytes)| size_bytes).sum()))
    })
    .labels(&["path"]),
    gauge("ottla_log_dir_free_bytes", "Usable space on the volume of a log directory", |s, out| {
        by_log_dir(s, out, |log_dir| log_dir.usable_bytes)
    })
    .labels(&["path"]),
    gauge("ottla_log_dir_capacity_bytes", "Size of the volume of a log directory", |s, out| {
        by_log_dir(s, out, |log_dir| log_dir.total_bytes)
    })
    .labels(&["path"]),
    gauge(
        "ottla_log_dir_full_in_seconds",
        "Time until the growth of a log directory's volume fills it, allowing for retention; infinite without such a \
         forecast",
        forecasts,
    )
    .labels(&["path"]),
    gauge(
        "ottla_log_dirs_full",
        "Log directories on this node without enough free space to accept writes",
        |s, out| out.value(s.count(|it| matches!(it, NodeProblem::LogDirFull(_)))),
    ),
    gauge("ottla_stray_logs", "Partition directories on this node that are kept, but never served", |s, out| {
        out.value(s.node.driver.storage().stray_usage().iter().map(|usage| usage.count).sum::<usize>())
    }),
    gauge("ottla_stray_log_bytes", "Size of the stray logs on this node", |s, out| {
        out.value(s.node.driver.storage().stray_usage().iter().map(|usage| usage.size_bytes).sum::<u64>())
    }),
    gauge("ottla_jobs_waiting", "Disk jobs queued behind earlier jobs for the same log", |s, out| {
        out.value(s.node.driver.backlog().0)
    }),
    gauge(
        "ottla_logs_flushing",
        "Flushes that are queued or running; all logs that share a log directory's journal count as one",
        |s, out| out.value(s.node.driver.backlog().1),
    ),
    counter("ottla_flushes_total", "Completed log flushes, counted once per log", |s, out| {
        out.value(&s.node.counters.flushes)
    }),
    counter(
        "ottla_segments_rolled_total",
        "Log segments rolled, not counting the first segment of each log",
        |s, out| out.value(&s.node.counters.segments_rolled),
    ),
    counter("ottla_segments_removed_total", "Log segments deleted by retention", |s, out| {
        out.value(&s.node.counters.segments_removed)
    }),
    counter("ottla_compactions_total", "Log compaction rounds that rewrote segments", |s, out| {
        out.value(&s.node.counters.compactions)
    }),
    counter("ottla_bytes_compacted_total", "Bytes of record batches removed by log compaction", |s, out| {
        out.value(&s.node.counters.bytes_compacted)
    }),
    counter(
        "ottla_logs_uncleanable_total",
        "Logs in which compaction found corrupt data; such a log is not compacted again until it is repaired",
        |s, out| out.value(&s.node.counters.logs_uncleanable),
    )
    .jmx("kafka.log:type=LogCleanerManager,name=uncleanable-partitions-count,logDirectory=*"),
    counter(
        "ottla_log_scrubbed_bytes_total",
        "Bytes that the background scrubber has verified; a step counts as at least 64 KiB",
        |s, out| out.value(&s.node.counters.bytes_scrubbed),
    ),
    counter(
        "ottla_log_damage_found_total",
        "Ranges of corrupt, unreadable or missing records that were found",
        |s, out| out.value(&s.node.counters.damaged_ranges_found),
    ),
    counter("ottla_log_repaired_bytes_total", "Bytes of damaged records replaced from other replicas", |s, out| {
        out.value(&s.node.counters.bytes_repaired)
    }),
    counter(
        "ottla_log_rebuilds_total",
        "Rebuilds of damaged indexes, producer snapshots or leader epochs",
        |s, out| out.value(&s.node.counters.rebuilds),
    ),
    gauge(
        "ottla_log_damaged_ranges",
        "Ranges of damaged records or metadata on this node that are being repaired",
        |s, out| {
            out.value(s.count(|problem| {
                matches!(
                    problem,
                    NodeProblem::MetadataDamaged
                        | NodeProblem::Damage(DamageProblem { outlook: Outlook::Repairing, .. })
                )
            }))
        },
    ),
    gauge(
        "ottla_log_unrepairable_ranges",
        "Ranges of damaged or lost records on this node of which no running replica has an intact copy",
        |s, out| out.value(s.count(|it| matches!(it, NodeProblem::Damage(it) if it.outlook != Outlook::Repairing))),
    ),
    gauge("ottla_log_files_cached", "Segment and index files currently held open in the file cache", |s, out| {
        out.value(s.node.descriptors.file_stats().cached)
    }),
    gauge(
        "ottla_log_files_cached_max",
        "Maximum number of segment and index files held open in the file cache",
        |s, out| out.value(s.node.descriptors.file_stats().limits.cached),
    ),
    counter(
        "ottla_log_files_evicted_total",
        "Segment and index files closed to free space in the file cache",
        |s, out| out.value(s.node.descriptors.file_stats().evictions),
    ),
    gauge("ottla_log_files_retained", "Segment file handles held by unsent responses and journals", |s, out| {
        out.value(s.node.descriptors.file_stats().retained)
    }),
    gauge(
        "ottla_log_files_retained_max",
        "Maximum number of segment file handles that unsent responses and journals may hold",
        |s, out| out.value(s.node.descriptors.file_stats().limits.retained),
    ),
];

fn forecasts(scrape: &Scrape, out: &mut Page) {
    for log_dir in &scrape.log_dirs {
        let forecast = scrape.problems.iter().find_map(|problem| {
            let NodeProblem::LowSpace(usage) = problem else { return None };
            if *usage.log_dir == *log_dir.path { usage.forecast.as_ref() } else { None }
        });
        out.labeled(&[&log_dir.path], forecast.map_or(f64::INFINITY, |forecast| forecast.full_in_seconds as f64));
    }
}

fn by_log_dir(scrape: &Scrape, out: &mut Page, value: fn(&LogDirUsage) -> Option<u64>) {
    for log_dir in &scrape.log_dirs {
        if let Some(value) = value(log_dir) {
            out.labeled(&[&log_dir.path], value);
        }
    }
}
