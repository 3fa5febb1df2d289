//! Metrics properties.

use super::key;
use crate::Status::{NoEffect, Unsupported};
use crate::UpdateMode::ReadOnly;
use crate::Validator::{Any, AtLeast};
use crate::typed::keys;

keys! {
    pub(super) const METRICS;

    TELEMETRY_MAX_BYTES: Int = "telemetry.max.bytes",
        Some("1048576"), AtLeast(1), ReadOnly, Unsupported,
        "Maximum size of the metrics that a client can push in one request (KIP-714).";
    METRICS_NUM_SAMPLES: Int = "metrics.num.samples",
        Some("2"), AtLeast(1), ReadOnly, NoEffect,
        "Number of samples used to compute Kafka's windowed metrics. Ottla exports plain counters and histograms \
         instead.";
    METRICS_SAMPLE_WINDOW_MS: Long = "metrics.sample.window.ms",
        Some("30000"), AtLeast(1), ReadOnly, NoEffect,
        "Length of one sample of Kafka's windowed metrics. Ottla exports plain counters and histograms instead.";
    METRICS_RECORDING_LEVEL: String = "metrics.recording.level",
        Some("INFO"), Any, ReadOnly, NoEffect,
        "Level of detail of the metrics that Kafka records. Ottla's metrics have no levels.";
}
