//! Metric definitions. Each one produces both the metric's samples and its entry in the reference documentation.

use super::page::{MetricType, Page};
use super::scrape::Scrape;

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
    sample: Sampler,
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

    /// Adds this metric and its samples to `page`.
    pub(super) fn write(&self, scrape: &Scrape, page: &mut Page) {
        page.begin(self.name, self.kind, self.help, self.labels);
        (self.sample)(scrape, page);
    }
}
