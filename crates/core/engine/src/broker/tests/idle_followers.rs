//! Tests ISR changes for a partition that is idle in its follower's fetch session. Node 1 leads, and broker 2 follows.

use alloc::vec::Vec;

use ottla_protocol::ids::{LogId, PartitionId, TopicId};
use ottla_protocol::messages::{BrokerRegistrationRequest, FetchRequest};

use super::{fetch_as, follower_request, produce};
use crate::controller::tests::cluster::{Cluster, log_dir};

/// `replica.lag.time.max.ms`, in seconds.
const LAG_TIME_S: u32 = 30;

struct Session {
    cluster: Cluster,
    topic_id: TopicId,
    /// The next incremental request, which lists no partition.
    next: FetchRequest,
}

impl Session {
    /// Creates an empty partition that is idle in the follower's session.
    fn new() -> Self {
        let mut cluster = Cluster::with(&[2], &[]);
        let topic_id = cluster.create("orders", &[&[1, 2]]);
        let first = FetchRequest { session_epoch: 0, ..follower_request(&cluster, 2, topic_id, 0..0) };
        let response = cluster.node.call(17, first.clone());
        let next = FetchRequest { session_id: response.session_id, session_epoch: 1, topics: Vec::new(), ..first };
        Self { cluster, topic_id, next }
    }

    fn fetch(&mut self) {
        let response = self.cluster.node.call(17, self.next.clone());
        assert_eq!(response.error_code, 0);
        self.next.session_epoch += 1;
    }

    /// Lets time pass while the follower's broker sends heartbeats, and calls `each_second`.
    fn run(&mut self, seconds: u32, each_second: fn(&mut Self)) {
        for _ in 0..seconds {
            self.cluster.node.advance_with_ticks(1000);
            self.cluster.send_heartbeat(2);
            each_second(self);
        }
    }

    fn isr(&self) -> Vec<i32> {
        self.cluster.state("orders", 0).1
    }
}

#[test]
fn idle_follower_gets_the_whole_lag_time_after_a_write() {
    let mut session = Session::new();
    session.run(3 * LAG_TIME_S, Session::fetch);
    produce(&mut session.cluster);
    session.run(LAG_TIME_S - 2, |_| {});
    assert_eq!(session.isr(), [1, 2], "the follower was caught up at its last request");
    session.run(LAG_TIME_S, |_| {});
    assert_eq!(session.isr(), [1]);
}

#[test]
fn follower_that_stopped_fetching_leaves_the_isr_soon_after_a_write() {
    let mut session = Session::new();
    session.run(3 * LAG_TIME_S, |_| {});
    assert_eq!(session.isr(), [1, 2], "the follower has every record");
    produce(&mut session.cluster);
    session.run(LAG_TIME_S / 2 + 1, |_| {});
    assert_eq!(session.isr(), [1]);
}

#[test]
fn idle_follower_rejoins_the_isr_once_it_is_unfenced() {
    let mut session = Session::new();
    session.cluster.heartbeat(2, |it| it.want_fence = true);
    (0..3).for_each(|_| session.fetch());
    assert_eq!(session.isr(), [1]);
    session.run(1, Session::fetch);
    assert_eq!(session.isr(), [1, 2]);
}

#[test]
fn leader_reports_an_idle_follower_as_caught_up_at_its_last_request() {
    let mut session = Session::new();
    let log = LogId { topic_id: session.topic_id, partition: PartitionId::new(0) };
    let caught_up_at = |session: &Session| session.cluster.node.node.leader_report(log).unwrap().caught_up[0].1;
    let before = caught_up_at(&session);
    session.run(5, Session::fetch);
    assert!(caught_up_at(&session) >= before.plus_ms(5000));
}

#[test]
fn restarted_follower_rejoins_the_isr_only_after_fetching_records_written_below_min_isr() {
    let mut cluster = Cluster::new(&[2]);
    let topic_id = cluster.create("orders", &[&[1, 2]]);
    fetch_as(&mut cluster, 2, topic_id, 0);
    cluster.node.advance_with_ticks(10_000);
    (0..3).for_each(|_| produce(&mut cluster));
    cluster.start(2);
    for (fetch_offset, isr) in [(0, &[1][..]), (2, &[1]), (3, &[1, 2])] {
        let request = follower_request(&cluster, 2, topic_id, 0..fetch_offset);
        cluster.node.send(17, request);
        assert_eq!(cluster.state("orders", 0).1, isr, "at offset {fetch_offset}");
    }
}

#[test]
fn follower_in_a_failed_log_dir_neither_rejoins_the_isr_nor_delays_commits() {
    for has_late_fetch in [false, true] {
        let mut cluster = Cluster::new(&[3]);
        let log_dirs = Vec::from([log_dir(20), log_dir(21)]);
        cluster.register(BrokerRegistrationRequest { log_dirs, ..Cluster::registration(2, 7) });
        cluster.send_heartbeat(2);
        let topic_id = cluster.create("orders", &[&[1, 2, 3]]);
        fetch_as(&mut cluster, 2, topic_id, 0);
        let failed = cluster.partition("orders", 0).directories[1];
        cluster.heartbeat(2, |request| request.offline_log_dirs = Vec::from([failed]));
        if has_late_fetch {
            fetch_as(&mut cluster, 2, topic_id, 0);
        }
        fetch_as(&mut cluster, 3, topic_id, 0);
        produce(&mut cluster);
        fetch_as(&mut cluster, 3, topic_id, 1);
        let request = follower_request(&cluster, 3, topic_id, 0..1);
        let response = cluster.node.call(17, request);
        assert_eq!(response.responses[0].partitions[0].high_watermark, 1);
        assert_eq!(cluster.state("orders", 0).1, [1, 3]);
    }
}
