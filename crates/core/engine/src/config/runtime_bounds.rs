//! The broker properties that accept fewer values at runtime than in `server.properties`.
//!
//! A dynamic value reaches all brokers at once. Apache Kafka rejects the same values, except that it lets a number of
//! threads at most double, which only each broker can check.

use alloc::format;
use alloc::string::String;
use core::ops::RangeInclusive;

use ottla_config::prefix::{CREATION_RATE, MAX_CONNECTIONS};

use super::broker;
use super::node::NodeConfig;

/// Each fetcher opens a connection to every leader, and each cleaner gets a share of one buffer.
const MAX_THREADS: i64 = 256;
const MIN_DEDUPE_BUFFER_BYTES: i64 = 1 << 20;

impl NodeConfig {
    /// Checks a dynamic value that has passed its validator. An error is a message for the client.
    pub(crate) fn check_runtime_bounds(&self, name: &str, value: &str) -> Result<(), String> {
        let Ok(number) = value.trim().parse::<i64>() else { return Ok(()) };
        if name == broker::LOG_RETENTION_MS.name && number == 0 {
            return Err(format!("{name}=0 would delete all records; -1 means no limit"));
        }

        match self.runtime_bounds(name) {
            Some(bounds) if number < *bounds.start() => Err(format!("{name} must be at least {}", bounds.start())),
            Some(bounds) if number > *bounds.end() => Err(format!("{name} must be no more than {}", bounds.end())),
            Some(_) | None => Ok(()),
        }
    }

    fn runtime_bounds(&self, name: &str) -> Option<RangeInclusive<i64>> {
        // The default for all groups has the bounds of one group's value.
        if let Some(bounds) = name.strip_prefix("group.").and_then(|name| self.groups.bounds(name)) {
            return Some(i64::from(*bounds.start())..=i64::from(*bounds.end()));
        }

        match name {
            "log.cleaner.threads" | "num.replica.fetchers" => Some(1..=MAX_THREADS),
            "log.cleaner.dedupe.buffer.size" => Some(MIN_DEDUPE_BUFFER_BYTES..=i64::MAX),
            MAX_CONNECTIONS | CREATION_RATE => Some(1..=i64::MAX),
            _ => None,
        }
    }
}
