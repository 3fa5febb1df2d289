//! Detects `realtime-inversion`: batch B was sent after batch A was acknowledged, but B has the lower offset.

use super::Anomaly;
use super::acknowledged::{Acknowledged, by_partition};
use crate::history::History;

const NAME: &str = "realtime-inversion";

pub(super) fn check(history: &History) -> Vec<Anomaly> {
    let mut found = Vec::new();
    for (tp, batches) in by_partition(history, NAME) {
        for Acknowledged { send, offsets } in &batches.all {
            if let Some(end) = batches.end_before(send.invoked).filter(|end| offsets.start < *end) {
                let detail = format!(
                    "{tp} was acknowledged up to {end} at {} us, but a batch sent at that time by process {} is at \
                     offset {}",
                    send.invoked, send.process, offsets.start
                );
                found.push(Anomaly { name: NAME, detail });
            }
        }
    }

    found
}
