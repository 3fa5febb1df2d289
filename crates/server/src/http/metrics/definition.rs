//! Metric definitions. Each one produces both the metric's samples and its entry in the reference documentation.

use super::page::Page;
use super::scrape::Scrape;

/// The type of a metric.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub enum MetricType {
    /// A total since the node started.
    Counter,
    /// A current value.
    Gauge,
    /// A distribution of durations since the node started.
    Histogram,
}

impl MetricType {
    /// Returns the type's name in the text formats.
    #[must_use]
    pub const fn name(self) -> &'static str {
        match self {
            Self::Counter => "counter",
            Self::Gauge => "gauge",
            Self::Histogram => "histogram",
        }
    }
}

/// Writes the samples of one metric.
type Sampler = fn(&Scrape, &mut Page);

/// One metric that a node exports.
#[derive(Debug, Clone, Copy)]
pub struct Metric {
    /// The full name. A counter's name ends in `_total`.
    pub name: &'static str,
    /// The type.
    pub kind: MetricType,
    /// The description, on one line and without quotes, backslashes or a final period.
    pub help: &'static str,
    /// The names of the labels.
    pub labels: &'static [&'static str],
    /// The closest MBean of Apache Kafka, if there is one.
    pub jmx: Option<&'static str>,
    pub(super) sample: Sampler,
}

pub(super) const fn counter(name: &'static str, help: &'static str, sample: Sampler) -> Metric {
    Metric { name, kind: MetricType::Counter, help, labels: &[], jmx: None, sample }
}

pub(super) const fn gauge(name: &'static str, help: &'static str, sample: Sampler) -> Metric {
    Metric { kind: MetricType::Gauge, ..counter(name, help, sample) }
}

pub(super) const fn histogram(name: &'static str, help: &'static str, sample: Sampler) -> Metric {
    Metric { kind: MetricType::Histogram, ..counter(name, help, sample) }
}

impl Metric {
    pub(super) const fn labels(self, labels: &'static [&'static str]) -> Self {
        Self { labels, ..self }
    }

    pub(super) const fn jmx(self, name: &'static str) -> Self {
        Self { jmx: Some(name), ..self }
    }

    /// Returns whether `ottla.metrics.max.series` applies. It applies to per-topic and per-group metrics, because
    /// clients can create any number of topics and groups.
    pub(super) fn is_limited(&self) -> bool {
        self.labels.iter().any(|label| matches!(*label, "topic" | "group"))
    }
}
