//! Operations on any Kafka cluster that take more than one admin call: measuring and explaining consumer lag, resetting
//! offsets, planning reassignments and checking health.
//!
//! The command line and the web console use this crate. It has no terminal code. Results implement `Serialize`, and a
//! value that could not be measured is `None`, never 0. Every change has a [`plan`], which the user can review.
//!
//! # Modules
//!
//! - Changes: `plan` is the mechanism, and `changes` has the plans.
//! - Reports: `topics`, `topic_usage`, `retention`, `groups`, `transactions`, `brokers`, `quorum`, `skew` and
//!   `throughput`. `responsive` leaves silent brokers out of them.
//! - Health: `health`, `group_health` and `problems` collect the facts that `ottla-health` judges. `diagnostics` and
//!   `activity` read what the brokers have recorded.
//! - Consumers and records: `lag`, `seek`, `records`, `record_status` and `dead_letters`. `sample` generates traffic.
//! - Replicas and nodes: `reassign`, `healing`, `maintenance`, `removal`, `elections`, `log_dirs` and `voters`.
//! - Settings: `configs`, `quotas`, `acls` and `access`. `contents` plans, applies and exports the file of `ottla
//!   apply`.
//! - Safeguards: `impact` says what a change deletes, `hold` what retention keeps for groups, `undo` whether a deletion
//!   can be undone, and `migration` what blocks a takeover.
//! - Typed values: `units`, `time` and `positions` parse and check them for the commands and the console.
//! - REST clients: `registry` and `connect`, on top of `rest`.
//!
//! `activity`, `diagnostics`, `group_health`, `problems` and `throughput` use Ottla's extensions of the protocol.
#![warn(missing_docs)]

pub mod abort;
pub mod access;
pub mod acls;
pub mod activity;
pub mod backup;
mod broker_settings;
pub mod brokers;
pub mod changes;
pub mod cleanup_policy;
pub mod configs;
pub mod connect;
pub mod contents;
pub mod dead_letters;
pub mod diagnostics;
pub mod elections;
pub mod failure;
pub mod group_health;
pub mod groups;
pub mod healing;
pub mod health;
pub mod hold;
mod http;
pub mod impact;
pub mod lag;
pub mod log_dirs;
pub mod maintenance;
pub mod migration;
pub mod offsets;
pub mod partitioning;
pub mod plan;
pub mod positions;
pub mod problems;
pub mod profiles;
pub mod quorum;
pub mod quotas;
pub mod reassign;
pub mod record_status;
pub mod records;
pub mod registry;
pub mod removal;
pub mod responsive;
pub mod rest;
pub mod restores;
pub mod retention;
pub mod sample;
pub mod seek;
pub mod skew;
pub mod suggestion;
pub mod throughput;
pub mod time;
pub mod topic_usage;
pub mod topics;
pub mod transactions;
pub mod undo;
pub mod units;
pub mod voters;

use std::sync::Arc;
use std::time::{Duration, SystemTime};

use bytes::Bytes;
use ottla_client::admin::{Metadata, Results};
use ottla_client::{Error, ErrorCode, Header, NodeId, Result, Timestamp, TopicPartition};
use ottla_collections::OrdMap;
pub use ottla_text::{self as text, shell};

/// How long a report waits for optional details, so that one failed broker does not stall the report.
pub const DETAIL_TIMEOUT: Duration = Duration::from_secs(3);

/// How far a producer's clock may be ahead before its timestamps count as being in the future.
const MAX_CLOCK_SKEW_MS: i64 = 60_000;

/// Items that were collected from several brokers.
#[derive(Debug, Clone)]
pub struct Listing<T> {
    /// The items that were found.
    pub items: Vec<T>,
    /// Why items or their details may be missing, as one sentence per cause. Empty if the listing is complete.
    pub warnings: Vec<String>,
}

impl<T> Listing<(NodeId, T)> {
    /// Merges the lists of the coordinators, which keep their state in `internal_topic`. Fails if none responded.
    fn from_coordinators(lists: Results<NodeId, Vec<T>>, metadata: &Metadata, internal_topic: &str) -> Result<Self> {
        if lists.values().all(Result::is_err) {
            return Err(lists
                .into_values()
                .find_map(Result::err)
                .unwrap_or(Error::from(ErrorCode::BrokerNotAvailable)));
        }

        let mut listing = Self { items: Vec::new(), warnings: Vec::new() };
        for (broker, list) in lists {
            match list {
                Ok(list) => listing.items.extend(list.into_iter().map(|item| (broker, item))),
                Err(error) => listing.warnings.push(format!("the list omits results from broker {broker}: {error}")),
            }
        }

        if metadata.topic(internal_topic).is_some_and(|topic| topic.partitions.iter().any(|it| it.leader.is_none())) {
            listing
                .warnings
                .push(format!("the list may be incomplete, because partitions of {internal_topic} are offline"));
        }

        Ok(listing)
    }
}

/// Returns the current time in milliseconds since the Unix epoch.
#[must_use]
pub fn now_ms() -> i64 {
    SystemTime::UNIX_EPOCH.elapsed().map_or(0, |elapsed| elapsed.as_millis().try_into().unwrap_or(i64::MAX))
}

/// Returns the time since `timestamp`, or 0 if `timestamp` is in the future because of clock skew.
#[must_use]
pub fn age_ms(timestamp: Timestamp) -> u64 {
    now_ms().saturating_sub(timestamp.get()).try_into().unwrap_or(0)
}

/// Turns the failures with `code` into successes. Use it if `code` means that nothing was left to do.
fn accepting<K>(code: ErrorCode, mut results: Results<K, ()>) -> Results<K, ()> {
    let accepted = results.values_mut().filter(|result| result.as_ref().is_err_and(|error| error.code() == Some(code)));
    accepted.for_each(|result| *result = Ok(()));
    results
}

fn ids(nodes: &[NodeId]) -> Vec<i32> {
    nodes.iter().map(|node| node.get()).collect()
}

fn payload_bytes(key: Option<&Bytes>, value: Option<&Bytes>, headers: &[Header]) -> usize {
    let in_headers = headers.iter().flat_map(|header| [Some(&header.key), header.value.as_ref()]);
    [key, value].into_iter().chain(in_headers).flatten().map(Bytes::len).sum()
}

/// Returns the sum, or `None` if a part is unknown.
fn total(parts: impl IntoIterator<Item = Option<u64>>) -> Option<u64> {
    parts.into_iter().try_fold(0_u64, |total, part| Some(total.saturating_add(part?)))
}

/// Returns the partition indexes of each topic.
pub fn by_topic(partitions: impl IntoIterator<Item = TopicPartition>) -> OrdMap<Arc<str>, Vec<i32>> {
    let mut topics = OrdMap::<_, Vec<_>>::new();
    for name in partitions {
        topics.entry(name.topic).or_default().push(name.partition.get());
    }
    topics
}
