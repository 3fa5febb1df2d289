//! The problems of a volume of 100 GiB that is short of space.

use ottla_extension::problem::NodeProblem;
use ottla_extension::volume::{Cleanup, Forecast, TopicGrowth, TopicSpace, VolumeUsage};
use ottla_protocol::ids::NodeId;

use crate::snapshot::{Broker, Liveness, LogDir, Snapshot};
use crate::{Problem, Severity, rules};

const MIB: u64 = 1 << 20;
const GIB: u64 = 1 << 30;

/// The topic `clicks` takes 40 GiB in two partitions, and grows if there is a time left.
fn usage(usable_gib: u64, cleanup: Cleanup, full_in_seconds: Option<u64>) -> VolumeUsage {
    let space = TopicSpace {
        topic: "clicks".into(),
        partitions: 2,
        size_bytes: 40 * GIB,
        records: 8000,
        cleanup,
        segment_bytes: GIB,
        deletion_delay_seconds: 1024,
    };
    let growing = vec![TopicGrowth { space: space.clone(), bytes_per_second: MIB }];
    VolumeUsage {
        log_dir: "/data".into(),
        total_bytes: 100 * GIB,
        usable_bytes: usable_gib * GIB,
        log_bytes: 40 * GIB,
        largest: vec![space],
        forecast: full_in_seconds.map(|full_in_seconds| Forecast {
            full_in_seconds,
            growing,
            other_bytes_per_second: 0,
        }),
    }
}

fn judge(usage: VolumeUsage) -> Problem {
    let node = NodeId::new(1);
    let path = usage.log_dir.to_string();
    let log_dir =
        LogDir { path, is_online: true, total_bytes: Some(usage.total_bytes), usable_bytes: Some(usage.usable_bytes) };

    let mut snapshot = Snapshot::default();
    snapshot.brokers.insert(node, Broker { liveness: Liveness::Up, log_dirs: vec![log_dir] });
    if usage.usable_bytes == 0 {
        snapshot.reports.push((node, NodeProblem::LogDirFull("/data".into())));
    }
    snapshot.reports.push((node, NodeProblem::LowSpace(usage)));

    let [problem] = rules::of_cluster(&snapshot).try_into().unwrap();
    problem
}

fn commands(usage: VolumeUsage) -> Vec<String> {
    judge(usage).remedy.steps().iter().filter_map(|step| step.command.clone()).collect()
}

#[test]
fn a_forecast_escalates_as_the_time_runs_out() {
    let cases = [
        (50, 200_000, Severity::Notice),
        (50, 100_000, Severity::Warning),
        (50, 60, Severity::Warning),
        (5, 200_000, Severity::Warning),
        (5, 60, Severity::Degraded),
    ];
    for (usable_gib, seconds, severity) in cases {
        assert_eq!(judge(usage(usable_gib, Cleanup::Retention, Some(seconds))).severity, severity);
    }
}

#[test]
fn a_growing_topic_is_named_and_gets_a_limit_that_fits() {
    let growing = |cleanup| usage(50, cleanup, Some(51_200));
    assert_eq!(
        judge(growing(Cleanup::Retention)).sentence,
        "The volume of /data on broker 1 will be full in about 14h. The topics that grow most are: clicks (1.0 MiB/s)."
    );

    // Each partition peaks at 36 GiB, one segment and half of the 1 GiB that awaits deletion, which leaves 15 GiB.
    assert_eq!(commands(growing(Cleanup::Retention)), ["ottla config set retention.bytes=36864MiB --topic clicks"]);
    assert_eq!(commands(growing(Cleanup::Tiering)), ["ottla config set local.retention.bytes=36864MiB --topic clicks"]);
}

#[test]
fn a_trim_frees_only_what_the_volume_needs() {
    assert_eq!(commands(usage(5, Cleanup::Retention, None)), ["ottla topic trim clicks --before @latest-3000"]);
    assert_eq!(commands(usage(0, Cleanup::Retention, None)), ["ottla topic trim clicks --before @latest-2500"]);
    assert!(judge(usage(0, Cleanup::Retention, None)).sentence.contains("The largest topics are: clicks (40.0 GiB)."));
}

#[test]
fn no_command_deletes_records_that_are_protected_or_would_not_help() {
    for cleanup in [Cleanup::Held, Cleanup::Managed] {
        assert_eq!(commands(usage(5, cleanup, Some(60))), [""; 0]);
        assert_eq!(commands(usage(50, cleanup, Some(60))), [""; 0]);
    }

    let mut small = usage(5, Cleanup::Retention, None);
    small.largest[0].size_bytes = 2 * GIB;
    assert_eq!(commands(small), [""; 0]);

    let mut of_others = usage(50, Cleanup::Retention, Some(60));
    of_others.forecast.as_mut().unwrap().other_bytes_per_second = 9 * MIB;
    assert!(judge(of_others.clone()).sentence.ends_with("Other programs add 9.0 MiB/s."));
    assert_eq!(commands(of_others), [""; 0]);
}
