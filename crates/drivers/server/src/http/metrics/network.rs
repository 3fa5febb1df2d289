//! The metrics of requests and connections.

use std::time::Duration;

use super::definition::{Metric, counter, gauge, histogram};
use super::page::Page;
use super::scrape::Scrape;

pub(super) const METRICS: &[Metric] = &[
    counter("ottla_requests_total", "Kafka protocol requests received on all listeners", |s, out| {
        out.value(s.net.requests)
    })
    .jmx("kafka.network:type=RequestMetrics,name=RequestsPerSec,request=*,version=*"),
    histogram(
        "ottla_request_duration_seconds",
        "Time from decoding a request until its response is ready, including intended waits such as \
         fetch.max.wait.ms; the count is the number of requests. Fetch requests of other nodes appear as \
         FetchFollower and FetchQuorum",
        durations,
    )
    .labels(&["api"])
    .jmx("kafka.network:type=RequestMetrics,name=TotalTimeMs,request=*"),
    counter(
        "ottla_request_errors_total",
        "Error codes in responses, counted once for each partition or other entry that has one",
        errors,
    )
    .labels(&["api", "error"])
    .jmx("kafka.network:type=RequestMetrics,name=ErrorsPerSec,request=*,error=*"),
    gauge(
        "ottla_requests_in_flight",
        "Requests that the node is processing and has not yet responded to, including long-polling fetches",
        |s, out| out.value(s.node.driver.in_flight_requests()),
    )
    .jmx("kafka.server:type=DelayedOperationPurgatory,name=PurgatorySize,delayedOperation=*"),
    counter("ottla_requests_throttled_total", "Requests whose client was delayed by a quota", |s, out| {
        out.value(s.net.throttled_requests)
    }),
    counter("ottla_throttle_time_seconds_total", "Total delay that quotas imposed on clients", |s, out| {
        out.value(Duration::from_millis(s.net.throttle_time_ms))
    })
    .jmx("kafka.server:type={Produce,Fetch,Request},user=*,client-id=* (throttle-time)"),
    gauge("ottla_request_memory_bytes", "Memory used by in-flight requests and unsent responses", |s, out| {
        out.value(s.net.memory_bytes)
    })
    .jmx("kafka.network:type=SocketServer,name=MemoryPoolUsed"),
    gauge(
        "ottla_request_memory_max_bytes",
        "Maximum memory for in-flight requests and unsent responses; at this limit the node delays reading further \
         requests",
        |s, out| out.value(s.net.memory_max_bytes),
    ),
    gauge("ottla_connections", "Open connections on broker and controller listeners", |s, out| {
        out.value(s.net.connections)
    })
    .jmx("kafka.server:type=socket-server-metrics,listener=*,networkProcessor=* (connection-count)"),
    gauge(
        "ottla_connections_max",
        "Connection count at which new clients are not served: max.connections, or less if the open file limit or \
         the memory requires it",
        |s, out| out.value(s.net.connections_max),
    ),
    counter("ottla_connections_accepted_total", "Connections accepted on broker and controller listeners", |s, out| {
        out.value(s.net.connections_accepted)
    })
    .jmx("kafka.server:type=socket-server-metrics,listener=*,networkProcessor=* (connection-creation-total)"),
    counter(
        "ottla_connections_rejected_total",
        "Connections that the node closed because of an invalid request, an I/O error, a client stalling under memory \
         pressure, or a per-IP limit",
        |s, out| out.value(s.net.connections_rejected),
    ),
    counter("ottla_connections_throttled_total", "Connections that exceeded a connection rate limit", |s, out| {
        out.value(s.net.throttled_connections)
    }),
    gauge(
        "ottla_connections_waiting_for_memory",
        "Connections that are not being read because the request memory limit is reached",
        |s, out| out.value(s.net.waiting_for_memory),
    ),
    gauge("ottla_clients", "Tracked pairs of a user and a client.id that have an open connection", |s, out| {
        out.value(s.net.clients.connected)
    }),
    gauge("ottla_client_tracking_bytes", "Estimated memory under ottla.client.tracking.max.bytes", |s, out| {
        out.value(s.net.clients.used_bytes)
    }),
    counter(
        "ottla_event_history_dropped_total",
        "Events that came too fast, or were too large, for the history",
        |s, out| out.value(s.net.dropped_events),
    ),
];

fn durations(scrape: &Scrape, out: &mut Page) {
    for api in scrape.node.net.request_stats().used_apis() {
        out.labeled(&[&api.name], &api.duration);
    }
}

fn errors(scrape: &Scrape, out: &mut Page) {
    for api in scrape.node.net.request_stats().used_apis() {
        api.errors().for_each(|(error, count)| out.labeled(&[&api.name, &error.name()], count));
    }
}
