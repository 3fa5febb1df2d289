//! The recent rate of writes. Each session measures it with its own client, so it covers only that user's topics.

use std::collections::VecDeque;
use std::sync::{Arc, Weak};
use std::time::{Duration, Instant};

use ottla_access::acl::Operation;
use ottla_operations::throughput::Reading;
use parking_lot::Mutex;
use schemars::JsonSchema;
use serde::Serialize;

use super::{NoQuery, Routes, Session, User};

const MIN_INTERVAL: Duration = Duration::from_secs(2);
const MAX_INTERVAL: Duration = Duration::from_secs(30);
/// After each sample, the sampler pauses for this multiple of the time that the sample took, clamped between
/// `MIN_INTERVAL` and `MAX_INTERVAL`. This limits the load on a large cluster.
const PAUSE_FACTOR: u32 = 10;
/// How long sampling continues after the last request.
const IDLE_TIMEOUT: Duration = Duration::from_secs(600);
const HISTORY_MS: u64 = 3_600_000;
/// Bounds the history even if the clock goes back.
const MAX_SAMPLES: usize = 1800;

/// The rate of writes to all topics but the internal ones.
#[derive(Clone, Default, Serialize, JsonSchema)]
struct Throughput {
    /// Up to an hour, oldest first. Sampling starts with the user's first request.
    samples: VecDeque<ThroughputSample>,
    /// The topics that were written to in the latest sample, busiest first.
    topics: Vec<TopicRate>,
    warnings: Vec<String>,
}

/// The mean rates since the previous sample.
#[derive(Clone, Serialize, JsonSchema)]
struct ThroughputSample {
    /// Milliseconds since the Unix epoch.
    time_ms: i64,
    records_per_second: Option<f64>,
    /// The growth of the logs, after compression and without replication.
    bytes_per_second: Option<f64>,
}

#[derive(Clone, Serialize, JsonSchema)]
struct TopicRate {
    name: Arc<str>,
    records_per_second: f64,
}

#[derive(Default)]
pub(super) struct Sampler(Mutex<State>);

#[derive(Default)]
struct State {
    throughput: Throughput,
    /// The time of the last request. `None` while no task is sampling.
    requested_at: Option<Instant>,
}

pub(super) fn routes(routes: &mut Routes) {
    routes.get("throughput", "Returns the recent rate of writes", async |user: User, _: NoQuery| Ok(current(&user)));
}

fn current(user: &User) -> Throughput {
    let mut state = user.session.throughput.0.lock();
    if state.requested_at.replace(Instant::now()).is_none() {
        // Request the log sizes only if the user is authorized. Otherwise every sample would add denials to the audit
        // log.
        let with_sizes = user.may_on_cluster(Operation::Describe);
        tokio::spawn(sample(Arc::downgrade(&user.session), with_sizes));
    }
    state.throughput.clone()
}

async fn sample(session: Weak<Session>, with_sizes: bool) {
    let mut previous = None;
    while let Some(session) = session.upgrade() {
        let started_at = Instant::now();
        let reading = Reading::take(&session.admin, with_sizes).await;
        {
            let mut state = session.throughput.0.lock();
            state.throughput.record(previous.as_ref(), &reading);
            if state.requested_at.take_if(|at| at.elapsed() > IDLE_TIMEOUT).is_some() {
                state.throughput.topics.clear();
                return;
            }
        }
        previous = reading.ok();
        tokio::time::sleep((started_at.elapsed() * PAUSE_FACTOR).clamp(MIN_INTERVAL, MAX_INTERVAL)).await;
    }
}

impl Throughput {
    fn record(&mut self, previous: Option<&Reading>, reading: &ottla_client::Result<Reading>) {
        self.warnings = match reading {
            Ok(reading) => reading.warnings.clone(),
            Err(error) => vec![format!("cannot measure the throughput: {error}")],
        };
        let pair = reading.as_ref().ok().zip(previous);
        let rates = pair.into_iter().flat_map(|(now, before)| now.record_rates(before));
        self.topics = rates.map(|(name, records_per_second)| TopicRate { name, records_per_second }).collect();
        self.topics.sort_by(|a, b| b.records_per_second.total_cmp(&a.records_per_second));
        let time_ms = ottla_operations::now_ms();
        self.samples.retain(|it| time_ms.abs_diff(it.time_ms) < HISTORY_MS);
        if self.samples.len() == MAX_SAMPLES {
            self.samples.pop_front();
        }
        self.samples.push_back(ThroughputSample {
            time_ms,
            records_per_second: pair.map(|_| self.topics.iter().fold(0.0, |total, it| total + it.records_per_second)),
            bytes_per_second: pair.and_then(|(now, before)| now.byte_rate(before)),
        });
    }
}
