//! The metrics of the schema registry.

use super::definition::{Metric, counter, gauge};

pub(super) const METRICS: &[Metric] = &[
    gauge("ottla_registry_subjects", "Subjects that this node's schema registry has loaded", |s, out| {
        out.value(s.node.registry.stats().counts.subjects)
    }),
    gauge("ottla_registry_schemas", "Schemas that this node's schema registry has loaded", |s, out| {
        out.value(s.node.registry.stats().counts.schemas)
    }),
    counter("ottla_registry_requests_total", "Requests to the schema registry's REST API", |s, out| {
        out.value(s.node.registry.stats().requests)
    }),
    counter(
        "ottla_registry_server_errors_total",
        "Schema registry requests that failed with status 500, usually because its topic is unavailable",
        |s, out| out.value(s.node.registry.stats().server_errors),
    ),
    counter(
        "ottla_registry_write_conflicts_total",
        "Schema registry writes that were retried because another node wrote first",
        |s, out| out.value(s.node.registry.stats().write_conflicts),
    ),
    counter(
        "ottla_schema_validation_failures_total",
        "Produced batches that broker-side schema validation rejected",
        |s, out| out.value(s.node.registry.stats().rejected_batches),
    ),
];
