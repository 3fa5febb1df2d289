//! Applies the responses to ShareFetch and ShareAcknowledge, and ends failed sessions.

use alloc::vec::Vec;
use core::mem;

use ottla_collections::OrdMap;
use ottla_protocol::ErrorCode;
use ottla_protocol::error_code::check;
use ottla_protocol::ids::NodeId;
use ottla_protocol::messages::share_fetch_response::PartitionData;
use ottla_protocol::messages::{ResponseBody, ShareAcknowledgeResponse, ShareFetchResponse};

use super::ShareConsumer;
use super::locks::{Lock, Locks};
use super::record::{Acquired, PartitionKey, ShareRecord};
use super::session::Session;
use crate::clock::add_ms;
use crate::error::INCOMPLETE_RESPONSE;
use crate::network::{Peer, Response};

/// How long acknowledgements wait for a fetch to carry them, before they are sent by themselves.
pub(super) const LINGER_MS: u32 = 100;

impl ShareConsumer {
    #[allow(clippy::wildcard_enum_match_arm, reason = "a response always matches the API of its request")]
    pub(super) fn handle_session_response(&mut self, broker: NodeId, response: Response) {
        self.turns.end(broker);

        let result = response.and_then(|body| match body {
            ResponseBody::ShareFetch(response) => {
                check(response.error_code).map(|()| self.handle_fetch(broker, response))
            }
            ResponseBody::ShareAcknowledge(response) => {
                check(response.error_code).map(|()| self.handle_acknowledge(broker, &response))
            }
            _ => Err(INCOMPLETE_RESPONSE),
        });

        match result {
            Err(error) => self.fail_session(broker, error),
            Ok(()) if self.session(broker).is_closing() => self.end_session(broker, ErrorCode::ShareSessionNotFound),
            Ok(()) => self.session(broker).advance(),
        }
    }

    /// Ends the sessions whose connection has closed. Call it before anything can reconnect.
    pub(super) fn end_disconnected_sessions(&mut self) {
        let is_lost = |broker: &NodeId| !self.network.is_connected(Peer::Broker(*broker));
        let open = self.sessions.iter().filter(|(_, it)| it.is_open()).map(|(broker, _)| *broker);
        for broker in open.filter(is_lost).collect::<Vec<_>>() {
            self.end_session(broker, ErrorCode::NetworkException);
        }
    }

    /// Handles the failure of a whole request, after which the session's epoch is unknown.
    pub(super) fn fail_session(&mut self, broker: NodeId, error: ErrorCode) {
        // Disconnect, so that the broker releases the session's records now, instead of when their locks expire.
        if self.session(broker).is_open() {
            self.network.disconnect(Peer::Broker(broker));
        }

        let failures = self.session(broker).failures.saturating_add(1);
        self.end_session(broker, error);
        self.sessions.insert(broker, Session::backing_off(failures, self.network.retry_at(failures)));
        self.report_error(None, error);
    }

    /// Drops the session's locks, and fails its acknowledgements with `error`.
    pub(super) fn end_session(&mut self, broker: NodeId, error: ErrorCode) {
        let session = mem::take(self.session(broker));
        let mut sent = session.in_flight.unwrap_or_default();
        for (key, locks) in session.locks {
            let all = sent.remove(&key).into_iter().flatten().chain(locks.unsent);
            self.events.extend(self.commits.complete(&locks.partition, all.filter_map(|it| it.pending), Err(error)));
        }
    }

    fn handle_acknowledge(&mut self, broker: NodeId, response: &ShareAcknowledgeResponse) {
        let topics = response.responses.iter();
        let codes = topics
            .flat_map(|topic| topic.partitions.iter().map(|it| ((topic.topic_id, it.partition_index), it.error_code)));
        self.complete_acknowledgements(broker, &codes.collect(), response.acquisition_lock_timeout_ms);
    }

    fn handle_fetch(&mut self, broker: NodeId, response: ShareFetchResponse) {
        let partitions = response
            .responses
            .into_iter()
            .flat_map(|topic| topic.partitions.into_iter().map(move |it| ((topic.topic_id, it.partition_index), it)));
        let partitions: OrdMap<_, _> = partitions.collect();

        // The acknowledgements come first, because the same response may acquire the released records again.
        let codes = partitions.iter().map(|(key, it)| (*key, it.acknowledge_error_code)).collect();
        self.complete_acknowledgements(broker, &codes, response.acquisition_lock_timeout_ms);

        let lock_duration_ms = response.acquisition_lock_timeout_ms.max(0).cast_unsigned();
        for (key, data) in partitions {
            let result = check(data.error_code).and_then(|()| self.acquire(broker, key, data, lock_duration_ms));
            self.update_backoff(key, result);
        }
    }

    /// Reports the outcome of the in-flight acknowledgements. A partition that the response omits is not confirmed.
    fn complete_acknowledgements(&mut self, broker: NodeId, codes: &OrdMap<PartitionKey, i16>, lock_duration_ms: i32) {
        let expires_us = add_ms(self.network.clock.now_us(), lock_duration_ms.max(0).cast_unsigned());
        let session = self.sessions.entry(broker).or_default();
        for (key, sent) in session.in_flight.take().into_iter().flatten() {
            let locks = session.locks.get_mut(&key).expect("a session keeps the locks of a partition until it ends");
            let result = codes.get(&key).map_or(Err(INCOMPLETE_RESPONSE), |code| check(*code));
            match result {
                Ok(()) => locks.renew(&sent, expires_us),
                // The new leader delivers the buffered records again.
                Err(ErrorCode::NotLeaderOrFollower) => {
                    self.buffer.retain(|it| (it.broker, it.delivery().key) != (broker, key))
                }
                Err(_) => {}
            }

            self.events.extend(self.commits.complete(
                &locks.partition,
                sent.iter().filter_map(|it| it.pending),
                result,
            ));
        }
    }

    fn acquire(
        &mut self,
        broker: NodeId,
        key: PartitionKey,
        mut data: PartitionData,
        lock_duration_ms: u32,
    ) -> Result<(), ErrorCode> {
        let session = self.sessions.entry(broker).or_default();
        if data.acquired_records.is_empty() {
            return Ok(());
        }
        let Some(name) = session.partitions.get(&key) else {
            return Ok(());
        };

        let bytes = data.records.as_ref().and_then(|it| it.in_memory().cloned()).unwrap_or_default();
        let acquired = Acquired::decode(&bytes, &mut data.acquired_records, name, broker).ok_or(INCOMPLETE_RESPONSE)?;
        let now_us = self.network.clock.now_us();
        let acquisition = self.network.random.uuid();

        let locks = session.locks.entry(key).or_insert_with(|| Locks::new(name.clone()));
        let outdated =
            locks.acquire(&acquired, Lock { acquisition, expires_us: add_ms(now_us, lock_duration_ms) }, now_us);
        let outdated = outdated.iter().filter_map(|it| it.pending);
        self.events.extend(self.commits.complete(name, outdated, Err(ErrorCode::InvalidRecordState)));
        session.flush_us = session.has_unsent().then(|| session.flush_us.unwrap_or(add_ms(now_us, LINGER_MS)));

        if !acquired.records.is_empty() {
            session.retry_us = 0;
            self.turns.empty_fetches = 0;
            if self.demand.take().is_some() {
                self.received_us = now_us;
            }
        }

        self.buffer.extend(acquired.records.into_iter().map(|(record, delivery_count)| ShareRecord {
            record,
            delivery_count,
            lock_duration_ms,
            topic_id: key.0,
            acquisition,
        }));

        if acquired.is_corrupt { Err(ErrorCode::CorruptMessage) } else { Ok(()) }
    }

    fn update_backoff(&mut self, key: PartitionKey, result: Result<(), ErrorCode>) {
        let Some(partition) = self.member.assigned.get_mut(&key) else { return };
        let Err(error) = result else {
            partition.failures = 0;
            return;
        };

        partition.failures = partition.failures.saturating_add(1);
        partition.retry_us = self.network.retry_at(partition.failures);
        self.network.metadata.request_update();

        let name = partition.name.clone();
        self.report_error(name, error);
    }

    fn session(&mut self, broker: NodeId) -> &mut Session {
        self.sessions.entry(broker).or_default()
    }
}
