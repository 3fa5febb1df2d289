//! Combines what several brokers know about the same clients.

use std::cmp::Reverse;

use ottla_collections::Order as _;

use crate::report::{Client, ClientError, ConsumedTopic, IDENTITY_WINDOW_MS, ProducedTopic, SETTINGS_WINDOW_MS};

/// Merges the clients of all brokers' reports, and returns them busiest first.
#[must_use]
pub fn merge(mut clients: Vec<Client>) -> Vec<Client> {
    combine(&mut clients, |it| (it.user.clone(), it.client_id.clone()), |it| it.last_seen_ms, add_client);

    for client in &mut clients {
        combine(&mut client.produces, |it| it.topic.clone(), |it| it.last_used_ms, add_writes);
        combine(&mut client.consumes, |it| it.topic.clone(), |it| it.last_used_ms, add_reads);
        combine(&mut client.errors, error_key, |it| it.last_seen_ms, add_error);
        client.errors.order_by_key(|it| Reverse(it.last_seen_ms));
    }

    clients.order_by(Client::busiest_first);
    clients
}

/// Sorts `items` by key, and adds each to the newest one with the same key.
fn combine<T, K: Ord>(items: &mut Vec<T>, key: fn(&T) -> K, time_ms: fn(&T) -> i64, add: fn(&mut T, T)) {
    items.sort_by_cached_key(|it| (key(it), Reverse(time_ms(it))));
    for item in std::mem::take(items) {
        match items.last_mut() {
            Some(newest) if key(newest) == key(&item) => add(newest, item),
            Some(_) | None => items.push(item),
        }
    }
}

fn add_client(newest: &mut Client, older: Client) {
    if older.connections > 0 || older.last_seen_ms >= newest.last_seen_ms - IDENTITY_WINDOW_MS {
        newest.brokers.extend(older.brokers);
        newest.addresses.extend(older.addresses);
        newest.groups.extend(older.groups);
    }
    if older.connections > 0 || older.last_seen_ms >= newest.last_seen_ms - SETTINGS_WINDOW_MS {
        newest.libraries.extend(older.libraries);
    }

    newest.last_connected_ms = newest.last_connected_ms.max(older.last_connected_ms);
    newest.reported_at_ms = newest.reported_at_ms.max(older.reported_at_ms);
    newest.connections += older.connections;
    newest.first_seen_ms = newest.first_seen_ms.min(older.first_seen_ms);
    newest.requests_per_second += older.requests_per_second;
    newest.throttled_requests += older.throttled_requests;
    newest.throttle_time_ms += older.throttle_time_ms;
    newest.last_throttled_ms = newest.last_throttled_ms.max(older.last_throttled_ms);
    newest.produces.extend(older.produces);
    newest.consumes.extend(older.consumes);
    newest.errors.extend(older.errors);
    newest.missing_subscriptions.extend(older.missing_subscriptions);
    newest.is_truncated |= older.is_truncated;
}

fn error_key(error: &ClientError) -> (String, String, [Option<String>; 3]) {
    let ClientError { error, api, topic, group, transactional_id, .. } = error.clone();
    (error, api, [topic, group, transactional_id])
}

fn add_error(newest: &mut ClientError, older: ClientError) {
    newest.count += older.count;
    newest.batch_bytes = newest.batch_bytes.max(older.batch_bytes);
}

fn add_writes(newest: &mut ProducedTopic, older: ProducedTopic) {
    if older.last_used_ms >= newest.last_used_ms - SETTINGS_WINDOW_MS {
        newest.acks.extend(older.acks);
        newest.has_leader_only_acks |= older.has_leader_only_acks;
        newest.compression.extend(older.compression);
        newest.is_idempotent &= older.is_idempotent;
        newest.is_transactional |= older.is_transactional;
    }

    newest.records_per_second += older.records_per_second;
    newest.bytes_per_second += older.bytes_per_second;
    newest.records += older.records;
    newest.bytes += older.bytes;
    newest.batches += older.batches;
}

fn add_reads(newest: &mut ConsumedTopic, older: ConsumedTopic) {
    newest.bytes_per_second += older.bytes_per_second;
    newest.bytes += older.bytes;
}
