//! The write rates that a session has measured.

use std::collections::VecDeque;
use std::sync::Arc;
use std::time::Instant;

use ottla_collections::Order as _;
use ottla_operations::throughput::{Reading, ThroughputSample};
use parking_lot::Mutex;
use schemars::JsonSchema;
use serde::Serialize;

const HISTORY_MS: u64 = 3_600_000;

/// Bounds the history even if the clock goes back.
const MAX_SAMPLES: usize = 1800;

/// The rate of writes to all topics but the internal ones.
#[derive(Clone, Default, Serialize, JsonSchema)]
pub(super) struct Throughput {
    /// Up to an hour, oldest first. Sampling starts with the user's first request.
    pub(super) samples: VecDeque<ThroughputSample>,
    /// The topics that were written to in the latest sample, busiest first.
    pub(super) topics: Vec<TopicRate>,
    pub(super) warnings: Vec<String>,
}

impl Throughput {
    pub(super) fn record(&mut self, previous: Option<&Reading>, reading: &ottla_client::Result<Reading>) {
        self.warnings = match reading {
            Ok(reading) => reading.warnings.clone(),
            Err(error) => vec![format!("cannot measure the throughput: {error}")],
        };

        let pair = reading.as_ref().ok().zip(previous);
        let rates = pair.into_iter().flat_map(|(now, before)| now.record_rates(before));
        self.topics = rates.map(|(name, records_per_second)| TopicRate { name, records_per_second }).collect();
        self.topics.order_by(|a, b| b.records_per_second.total_cmp(&a.records_per_second));

        let time_ms = ottla_operations::now_ms();
        self.samples.retain(|it| time_ms.abs_diff(it.time_ms) < HISTORY_MS);

        if self.samples.len() == MAX_SAMPLES {
            self.samples.pop_front();
        }

        self.samples.push_back(ThroughputSample {
            time_ms,
            records_per_second: pair.map(|_| self.topics.iter().fold(0.0, |total, it| total + it.records_per_second)),
            bytes_per_second: pair.and_then(|(now, before)| now.byte_rate(before)),
            fetched_bytes_per_second: None,
        });
    }
}

#[derive(Clone, Serialize, JsonSchema)]
pub(super) struct TopicRate {
    name: Arc<str>,
    records_per_second: f64,
}

#[derive(Default)]
pub(super) struct Sampler(pub(super) Mutex<State>);

#[derive(Default)]
pub(super) struct State {
    pub(super) throughput: Throughput,
    /// The time of the last request. `None` while no task is sampling.
    pub(super) requested_at: Option<Instant>,
}
