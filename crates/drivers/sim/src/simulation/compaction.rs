//! Checks the result of a compaction round.

use bytes::Bytes;
use ottla_collections::{OrdMap, OrdSet};
use ottla_protocol::ids::{LogId, Offset};
use ottla_protocol::records::{BatchHeader, BatchView, RecordIter, batches};

use super::dump;
use crate::checkers::Anomaly;
use crate::client::value;

/// Checks that the latest committed record of every key survives, that no transaction changes its outcome, and that
/// nothing at or after `clean_to` changes. If `expires_tombstones`, a deleted key may disappear altogether.
pub(super) fn compare(
    log: LogId,
    before: &Bytes,
    after: &Bytes,
    clean_to: Offset,
    expires_tombstones: bool,
) -> Vec<Anomaly> {
    let mut found = Vec::new();
    let mut latest_before = latest_by_key(before);
    let latest_after = latest_by_key(after);
    if expires_tombstones {
        latest_before.retain(|key, (_, value)| value.is_some() || latest_after.contains_key(key));
    }

    if let Some((key, latest)) =
        latest_before.iter().find(|(key, latest_by_key)| latest_after.get(*key) != Some(latest_by_key))
    {
        let offset = latest_after.get(key).map(|(offset, _)| offset);
        let detail = format!("{log}: the latest record of key {key:?} was at {} and is now at {offset:?}", latest.0);
        found.push(Anomaly { name: "newest-record-compacted", detail });
    }

    let outcomes = |bytes| -> OrdSet<_> {
        data_batches(bytes).iter().map(|(view, is_committed)| (view.header().base_offset, *is_committed)).collect()
    };
    let outcomes_before = outcomes(before);

    let outcomes_after = outcomes(after);
    let open_and_removed =
        outcomes_before.difference(&outcomes_after).filter(|(_, is_committed)| is_committed.is_none());
    if let Some((offset, _)) = outcomes_after.difference(&outcomes_before).chain(open_and_removed).next() {
        let detail = format!("{log}: the batch at {offset} has lost its marker, or was removed before it had one");
        found.push(Anomaly { name: "transaction-compacted", detail });
    }

    if headers_from(log, before, clean_to) != headers_from(log, after, clean_to) {
        let detail = format!("{log}: batches at or after offset {clean_to} changed");
        found.push(Anomaly { name: "compacted-too-far", detail });
    }

    found
}

/// Returns the offset and value of the latest committed record of each key. Every record in a compacted log has a key.
pub(super) fn latest_by_key(bytes: &Bytes) -> OrdMap<Vec<u8>, (Offset, Option<Vec<u8>>)> {
    let mut latest = OrdMap::new();
    for (view, _) in data_batches(bytes).iter().filter(|(_, is_committed)| *is_committed == Some(true)) {
        let Ok(body) = view.decompressed(u64::MAX) else { continue };
        for record in RecordIter::new(view.header(), &body).map_while(Result::ok) {
            // Derive the key from the value where possible, because an injected bug may have altered the stored key.
            let value = value::decode(record.value.unwrap_or_default());
            let key =
                value.map_or(record.key.unwrap_or_default().to_vec(), |v| value::key_of(v.id).to_be_bytes().into());
            latest.insert(key, (record.offset, record.value.map(<[u8]>::to_vec)));
        }
    }

    latest
}

/// Returns each non-empty data batch and whether it is committed. That flag is `None` if the batch's transaction is
/// still open.
fn data_batches(bytes: &Bytes) -> Vec<(BatchView<'_>, Option<bool>)> {
    let views: Vec<_> = batches(bytes).map_while(Result::ok).collect();
    let mut next_markers = OrdMap::new();
    let mut found = Vec::new();
    for view in views.into_iter().rev().filter(|view| view.header().record_count > 0) {
        let BatchHeader { producer_id, attributes, .. } = *view.header();
        if attributes.is_control() {
            next_markers.extend(value::is_commit_marker(&view).map(|is_commit| (producer_id, is_commit)));
        } else {
            let is_committed =
                if attributes.is_transactional() { next_markers.get(&producer_id).copied() } else { Some(true) };
            found.push((view, is_committed));
        }
    }

    found.reverse();
    found
}

fn headers_from(log: LogId, bytes: &Bytes, from: Offset) -> Vec<BatchHeader> {
    let (headers, _) = dump::headers(log, bytes);
    headers.into_iter().filter(|header| header.base_offset >= from).collect()
}
