//! Describes the stalls, and reports when each begins and ends.

use alloc::format;
use alloc::string::{String, ToString as _};
use alloc::vec::Vec;
use core::fmt::Display;

use ottla_collections::OrdMap;
use ottla_protocol::ids::{NodeId, Uuid};

use super::evictions::Evidence;
use super::followers::Symptom;
use crate::broker::storage::log_dirs::LogDirs;
use crate::context::Context;
use crate::interface::event::{Cause, EventKind, Stall, StallKind};
use crate::primitives::disk_progress::PendingJob;

/// Something that is held down. `is_current` is false if it works again.
#[derive(Debug)]
pub(super) enum Subject {
    HungLogDir { log_dir: Uuid, job: PendingJob, is_current: bool },
    Slow { evidence: Evidence, is_current: bool },
    Unreachable { from: Vec<NodeId>, is_current: bool },
    BrokenLink { peers: Vec<NodeId>, is_current: bool },
    Follower(NodeId, Symptom),
}

/// Identifies a stall from its beginning to its end.
#[derive(Debug, Clone, Copy, PartialEq, Eq, PartialOrd, Ord)]
struct Key {
    kind: StallKind,
    log_dir: Option<Uuid>,
    follower: Option<NodeId>,
}

impl Key {
    const fn of(kind: StallKind) -> Self {
        Self { kind, log_dir: None, follower: None }
    }
}

/// The stalls that have been reported and have not ended.
#[derive(Debug, Default)]
pub(super) struct Findings(OrdMap<Key, Stall>);

impl Findings {
    pub(super) fn is_empty(&self) -> bool {
        self.0.is_empty()
    }

    pub(super) fn iter(&self) -> impl Iterator<Item = &Stall> {
        self.0.values()
    }

    /// Replaces the stalls with those of a new sample.
    pub(super) fn update(&mut self, found: Vec<Subject>, log_dirs: &LogDirs, cx: &mut Context<'_>) {
        let node = cx.config.node_id;
        let has_failover = cx.config.replication.has_stall_failover;
        let mut previous = core::mem::take(&mut self.0);
        for subject in found {
            let (key, stall) = describe(subject, log_dirs, cx);
            if previous.remove(&key).is_none() {
                cx.events.report(Cause::Timer, || EventKind::StallBegan { node, stall: stall.clone(), has_failover });
            }
            self.0.insert(key, stall);
        }

        for stall in previous.into_values() {
            cx.events.report(Cause::Timer, || EventKind::StallEnded { node, stall });
        }
    }
}

fn describe(subject: Subject, log_dirs: &LogDirs, cx: &Context<'_>) -> (Key, Stall) {
    let (key, detail, is_current) = match subject {
        Subject::HungLogDir { log_dir, job, is_current } => {
            let operation = match job {
                PendingJob::Write => "a write or flush",
                PendingJob::MetadataFlush => "a flush",
                PendingJob::Truncation => "a truncation",
                PendingJob::Open => "the creation of a log",
                PendingJob::FollowerRead | PendingJob::ConsumerRead | PendingJob::Load => "a read",
            };

            let detail = format!("{operation} in {} hangs", log_dirs.path(log_dir, cx.config));
            (Key { log_dir: Some(log_dir), ..Key::of(StallKind::HungLogDir) }, detail, is_current)
        }
        Subject::Slow { evidence, is_current } => {
            let paths = list(evidence.log_dirs.iter().map(|log_dir| log_dirs.path(*log_dir, cx.config)));
            let detail = format!("the replicas in {paths} do not keep up with brokers {}", list(&evidence.leaders));
            (Key::of(StallKind::Slow), detail, is_current)
        }
        Subject::Unreachable { from, is_current } => {
            let listener = &cx.config.replication.listener;
            let detail = format!("brokers {} do not reach the listener {listener}", list(&from));
            (Key::of(StallKind::Unreachable), detail, is_current)
        }
        Subject::BrokenLink { peers, is_current } => {
            let peers = list(peers.iter().map(|peer| format!("broker {peer}")));
            (Key::of(StallKind::BrokenLink), format!("its requests to {peers} get no response"), is_current)
        }
        Subject::Follower(follower, symptom) => {
            let leader = cx.config.node_id;
            let detail = match symptom {
                Symptom::Silent => format!("broker {follower} has stopped fetching from broker {leader}"),
                Symptom::Stalled => format!("broker {follower} is connected, but has stopped storing records"),
                Symptom::Slow => format!("broker {follower} is much slower than the other followers"),
            };
            (Key { follower: Some(follower), ..Key::of(StallKind::Follower) }, detail, true)
        }
    };

    (key, Stall { kind: key.kind, follower: key.follower, detail: detail.into(), is_current })
}

fn list(items: impl IntoIterator<Item: Display>) -> String {
    items.into_iter().map(|item| item.to_string()).collect::<Vec<_>>().join(", ")
}
