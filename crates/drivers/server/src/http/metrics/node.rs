//! The metrics of the node as a whole and of its process.

use std::time::UNIX_EPOCH;

use rustix::process::{Resource, getrlimit};

use super::definition::{Metric, counter, gauge};
use super::page::Page;
use super::scrape::Scrape;
use crate::host::platform;
use crate::observe::DROPPED_LOG_LINES;

pub(super) const METRICS: &[Metric] = &[
    gauge("ottla_node_info", "Always 1; the labels describe the node", node_info)
        .labels(&["node_id", "cluster_id", "roles", "version"])
        .jmx("kafka.server:type=app-info"),
    gauge("ottla_ready", "1 if the node has started and is neither fenced nor shutting down, otherwise 0", |s, out| {
        out.value(s.node.driver.is_ready())
    })
    .jmx("kafka.server:type=KafkaServer,name=BrokerState"),
    counter("ottla_events_total", "Events emitted by this node, at all levels", |s, out| {
        out.value(&s.node.counters.events)
    }),
    counter(
        "ottla_alarms_total",
        "Events that need an operator's attention; each is also logged as a warning",
        |s, out| out.value(&s.node.counters.alarms),
    ),
    counter(
        "ottla_log_lines_dropped_total",
        "Process log lines dropped because standard error was blocked or closed",
        |_, out| out.value(&DROPPED_LOG_LINES),
    ),
    counter(
        "ottla_core_steps_total",
        "Steps of the node's core state machine; each step processes a batch of inputs",
        |s, out| out.value(s.node.driver.steps()),
    ),
    gauge(
        "ottla_file_descriptors_max",
        "This node's share of the process's open file limit, as read at startup",
        |s, out| out.value(s.node.descriptors.shares.total),
    ),
    counter(
        "ottla_file_descriptor_waits_total",
        "Disk operations that had to wait for a free file descriptor; raise the open file limit if this increases",
        |s, out| out.value(s.node.descriptors.waits()),
    ),
    counter("process_cpu_seconds_total", "User and system CPU time of the process", |_, out| {
        out.value(platform::cpu_time())
    })
    .jmx("java.lang:type=OperatingSystem (ProcessCpuTime)"),
    gauge(
        "process_resident_memory_bytes",
        "Physical memory used by the process, without the page cache; Linux only",
        |s, out| s.memory.iter().for_each(|memory| out.value(memory.resident_bytes)),
    ),
    gauge("process_virtual_memory_bytes", "Address space of the process; Linux only", |s, out| {
        s.memory.iter().for_each(|memory| out.value(memory.virtual_bytes))
    }),
    gauge("process_open_fds", "Open file descriptors of the process", |_, out| {
        platform::open_descriptors().into_iter().for_each(|count| out.value(count))
    })
    .jmx("java.lang:type=OperatingSystem (OpenFileDescriptorCount)"),
    gauge("process_max_fds", "Open file limit of the process, if it has one", |_, out| {
        getrlimit(Resource::Nofile).current.into_iter().for_each(|limit| out.value(limit))
    })
    .jmx("java.lang:type=OperatingSystem (MaxFileDescriptorCount)"),
    gauge("process_start_time_seconds", "Unix time at which the node started", |s, out| {
        out.value(s.node.started_at.duration_since(UNIX_EPOCH).unwrap_or_default())
    })
    .jmx("java.lang:type=Runtime (StartTime)"),
];

fn node_info(scrape: &Scrape, out: &mut Page) {
    let config = &scrape.node.config;
    let roles = match (config.is_broker, config.is_controller) {
        (true, true) => "broker,controller",
        (true, false) => "broker",
        (false, _) => "controller",
    };
    out.labeled(&[&config.node_id.get(), &config.cluster_id, &roles, &env!("CARGO_PKG_VERSION")], true);
}
