//! The node's Prometheus metrics. Each subject has a table of [`Metric`] definitions, and `docs/reference/metrics.md`
//! is generated from the same tables.
//!
//! Each component keeps its own counters, and this module reads them during a scrape.

mod cluster;
mod definition;
mod groups;
mod memory;
mod network;
mod node;
mod page;
mod problems;
mod registry;
mod remote;
mod replication;
mod scrape;
mod security;
mod share;
mod storage;
mod threads;
mod topics;
mod traffic;
mod transactions;

use std::sync::Arc;

use tokio::sync::Mutex;
use tokio::task::JoinError;

use super::exposition::Format;
use definition::gauge;
use page::Page;
use scrape::Scrape;

pub use definition::Metric;
pub use page::MetricType;
pub(super) use scrape::Sources;

/// All metrics by subject, in the order in which `/metrics` lists them.
pub const METRICS: &[(&str, &[Metric])] = &[
    ("Problems", problems::METRICS),
    ("Node and process", node::METRICS),
    ("Memory budgets", memory::METRICS),
    ("Core lock and threads", threads::METRICS),
    ("Controller and metadata", cluster::METRICS),
    ("Replication", replication::METRICS),
    ("Requests and connections", network::METRICS),
    ("Traffic", traffic::METRICS),
    ("Topics and partitions", topics::METRICS),
    ("Storage", storage::METRICS),
    ("Tiered storage and backups", remote::METRICS),
    ("Consumer groups", groups::METRICS),
    ("Share groups", share::METRICS),
    ("Transactions", transactions::METRICS),
    ("Schema registry", registry::METRICS),
    ("Security", security::METRICS),
    // This must come last, because it describes the metrics before it.
    ("Series limit", &[OMITTED_SERIES]),
];

const OMITTED_SERIES: Metric = gauge(
    "ottla_metrics_series_omitted",
    "Number of series per metric omitted from this scrape because of ottla.metrics.max.series",
    |_, out| out.omitted_series(),
)
.labels(&["metric"]);

/// Renders the metrics of one node.
#[derive(Debug, Clone)]
pub(super) struct Exporter {
    sources: Arc<Sources>,
    /// Allows only one scrape at a time, which bounds the memory and threads that scrapes use.
    scraping: Arc<Mutex<()>>,
}

impl Exporter {
    pub(super) fn new(sources: Sources) -> Self {
        Self { sources: Arc::new(sources), scraping: Arc::default() }
    }

    /// Renders all metrics in `format`. A scrape visits every replica and queries the file system, so it runs off the
    /// network threads.
    ///
    /// # Errors
    /// Fails if the runtime is shutting down.
    pub(super) async fn render(&self, format: Format) -> Result<String, JoinError> {
        let sources = Arc::clone(&self.sources);
        let scraping = Arc::clone(&self.scraping).lock_owned().await;
        tokio::task::spawn_blocking(move || {
            let _scraping = scraping;
            let mut page = Page::new(sources.config.metrics_max_series);
            let scrape = Scrape::read(sources);
            for metric in METRICS.iter().flat_map(|(_, metrics)| *metrics) {
                metric.write(&scrape, &mut page);
            }
            page.render(format)
        })
        .await
    }
}

#[cfg(test)]
mod tests {

    use ottla_collections::OrdSet;

    use super::*;

    #[test]
    fn definitions_are_valid_in_both_text_formats() {
        let mut families = OrdSet::new();
        for Metric { name, kind, help, .. } in METRICS.iter().flat_map(|(_, metrics)| *metrics) {
            assert_eq!(name.ends_with("_total"), *kind == MetricType::Counter, "{name}");
            assert!(!help.contains(['"', '\\', '\n']), "{name}");
            assert!(families.insert(name.trim_end_matches("_total")), "OpenMetrics has two families named like {name}");
        }
    }
}
