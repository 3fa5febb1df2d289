//! Tracks when each client last received records from a log, for diagnosing consumer lag.

use alloc::string::String;
use alloc::sync::Arc;
use alloc::vec::Vec;

use ottla_collections::OrdMap;
use ottla_extension::activity::LAG_CLIENT_ID;
use ottla_protocol::ids::LogId;

use crate::primitives::time::Mono;

/// The number of most recent readers to keep per log.
const MAX_READERS_PER_LOG: usize = 16;

/// A consumer's connection.
#[derive(Debug, Clone, PartialEq, Eq)]
pub(super) struct Reader {
    pub(super) client_id: Option<String>,
    /// The client's address, as `host:port`.
    pub(super) peer: Arc<str>,
}

/// When each client last received records from each log.
#[derive(Debug, Default)]
pub(super) struct Readers {
    by_log: OrdMap<LogId, Vec<(Reader, Mono)>>,
}

impl Reader {
    pub(super) fn is_lag_monitor(&self) -> bool {
        self.client_id.as_deref() == Some(LAG_CLIENT_ID)
    }
}

impl Readers {
    pub(super) fn record(&mut self, log: LogId, reader: &Reader, now: Mono) {
        // Ignore lag monitors: in a large cluster, their fetches would evict the real consumers.
        if reader.is_lag_monitor() {
            return;
        }

        let known = self.by_log.entry(log).or_default();
        if let Some((_, at)) = known.iter_mut().find(|(it, _)| it == reader) {
            *at = now;
            return;
        }

        if known.len() == MAX_READERS_PER_LOG {
            let oldest = known.iter().enumerate().min_by_key(|(_, (_, at))| *at).map(|(index, _)| index);
            oldest.map(|index| known.swap_remove(index));
        }

        known.push((reader.clone(), now));
    }

    /// Returns when a client with this id and host last received records. The port is ignored, because clients use
    /// separate connections for group requests and fetches.
    pub(super) fn last_delivery(&self, log: LogId, client_id: &str, host: &str) -> Option<Mono> {
        let of_client = |(reader, _): &&(Reader, Mono)| {
            reader.client_id.as_deref().unwrap_or_default() == client_id
                && reader.peer.rsplit_once(':').is_some_and(|(it, _)| it.trim_matches(['[', ']']) == host)
        };
        self.by_log.get(&log)?.iter().filter(of_client).map(|(_, at)| *at).max()
    }

    pub(super) fn forget(&mut self, log: LogId) {
        self.by_log.remove(&log);
    }
}
