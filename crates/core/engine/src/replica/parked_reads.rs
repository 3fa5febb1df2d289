//! Requests that wait for new records. A parked request counts down its missing bytes as its logs advance.

use alloc::vec::Vec;

use ottla_collections::OrdMap;
use ottla_protocol::ids::LogId;

use super::{Advance, FetchIsolation};
use crate::interface::input::RequestId;
use crate::primitives::id_map::IdMap;

#[derive(Debug, Default)]
pub(crate) struct ParkedReads {
    reads: IdMap<RequestId, ParkedRead>,
    /// The requests parked on each log, each with how many more of the log's bytes count towards its missing bytes.
    by_log: OrdMap<(LogId, RequestId), u64>,
}

#[derive(Debug)]
struct ParkedRead {
    isolation: FetchIsolation,
    missing_bytes: u64,
    logs: Vec<LogId>,
}

impl ParkedReads {
    /// Parks a request until `missing_bytes` have become readable in the logs that it [watches](Self::watch).
    pub(crate) fn park(&mut self, id: RequestId, isolation: FetchIsolation, missing_bytes: u64, log_count: usize) {
        self.reads.insert(id, ParkedRead { isolation, missing_bytes, logs: Vec::with_capacity(log_count) });
    }

    /// Counts up to `max_bytes` new bytes of `log` for a request. Does nothing unless the request is parked.
    pub(crate) fn watch(&mut self, id: RequestId, log: LogId, max_bytes: u64) {
        if let Some(read) = self.reads.get_mut(&id) {
            read.logs.push(log);
            self.by_log.insert((log, id), max_bytes);
        }
    }

    /// Credits newly readable bytes to the requests parked on a log. Returns those that miss no more bytes.
    pub(crate) fn on_log_advanced(&mut self, log: LogId, advance: Advance) -> Vec<RequestId> {
        let mut ready = Vec::new();
        let parked = self.by_log.range_mut((log, RequestId(0))..).take_while(|((other, _), _)| *other == log);
        for ((_, id), credit) in parked {
            let read = self.reads.get_mut(id).expect("`unpark` removes a request from all its logs");
            let gain = advance.of(read.isolation).min(*credit);
            *credit -= gain;
            read.missing_bytes = read.missing_bytes.saturating_sub(gain);

            if read.missing_bytes == 0 {
                ready.push(*id);
            }
        }

        ready
    }

    pub(crate) fn parked_on(&self, log: LogId) -> Vec<RequestId> {
        self.by_log.range((log, RequestId(0))..=(log, RequestId(u64::MAX))).map(|((_, id), _)| *id).collect()
    }

    /// Returns whether the request was parked.
    pub(crate) fn unpark(&mut self, id: RequestId) -> bool {
        let Some(read) = self.reads.remove(&id) else { return false };
        for log in read.logs {
            self.by_log.remove(&(log, id));
        }

        true
    }
}
