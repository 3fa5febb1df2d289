//! Metrics properties.

use super::{Row, key};
use crate::config::ConfigType::{Int, Long, String};
use crate::config::Status::{NoEffect, Unsupported};
use crate::config::UpdateMode::ReadOnly;
use crate::config::Validator::{Any, AtLeast};

pub(super) const KEYS: &[Row] = &[
    key(
        "telemetry.max.bytes",
        Int,
        Some("1048576"),
        AtLeast(1),
        ReadOnly,
        Unsupported,
        "Maximum size of the metrics that a client can push in one request (KIP-714).",
    ),
    key(
        "metrics.num.samples",
        Int,
        Some("2"),
        AtLeast(1),
        ReadOnly,
        NoEffect,
        "Number of samples used to compute Kafka's windowed metrics. Ottla exports plain counters and histograms \
         instead.",
    ),
    key(
        "metrics.sample.window.ms",
        Long,
        Some("30000"),
        AtLeast(1),
        ReadOnly,
        NoEffect,
        "Length of one sample of Kafka's windowed metrics. Ottla exports plain counters and histograms instead.",
    ),
    key(
        "metrics.recording.level",
        String,
        Some("INFO"),
        Any,
        ReadOnly,
        NoEffect,
        "Level of detail of the metrics that Kafka records. Ottla's metrics have no levels.",
    ),
];
