//! Starts ShareFetch (API key 78) and ShareAcknowledge (API key 79) requests: updates the session, and applies the
//! acknowledgements.

use alloc::string::String;
use alloc::vec::Vec;

use ottla_protocol::ErrorCode;
use ottla_protocol::ids::{LogId, PartitionId, TopicId};
use ottla_protocol::messages::{ApiKey, ShareAcknowledgeRequest, ShareFetchRequest};
use ottla_storage_api::memory::StateKind;

use super::acknowledgements::{self, Acknowledgements};
use super::chunk::Budget;
use super::fetch::Checks;
use super::partition::not_acquired;
use super::pending::{Fetch, Pending};
use super::sessions::{CLOSE, Member, OPEN};
use super::{Deadline, Shares, key_of, settings};
use crate::api::{Api as _, ApiError};
use crate::context::Context;
use crate::interface::input::{ConnectionId, Request, RequestId};
use crate::replica::Replicas;

/// The maximum length of a member id, as in Kafka: that of a UUID.
const MAX_MEMBER_ID_BYTES: usize = 36;

/// The acknowledgements of each partition that has any.
type Parsed = Vec<(LogId, Result<Acknowledgements, ApiError>)>;

impl Shares {
    pub(crate) fn share_fetch(
        &mut self,
        request: &Request,
        body: &ShareFetchRequest,
        replicas: &Replicas,
        cx: &mut Context<'_>,
    ) {
        if let Err(error) = self.begin_fetch(request, body, replicas, cx) {
            cx.respond(request.id, body.error_response(request.version, &error).into());
        }
    }

    pub(crate) fn share_acknowledge(
        &mut self,
        request: &Request,
        body: &ShareAcknowledgeRequest,
        replicas: &Replicas,
        cx: &mut Context<'_>,
    ) {
        let member = member_of(body.group_id.as_ref(), body.member_id.as_ref(), cx).and_then(|member| {
            if body.share_session_epoch == OPEN {
                return Err(ErrorCode::InvalidShareSessionEpoch.into());
            }
            self.sessions.resume(&member, body.share_session_epoch, request)?;
            Ok(member)
        });

        let member = match member {
            Ok(member) => member,
            Err(error) => return cx.respond(request.id, body.error_response(request.version, &error).into()),
        };

        let mut parsed = Parsed::new();
        for (topic, partition) in
            body.topics.iter().flat_map(|topic| topic.partitions.iter().map(move |one| (topic, one)))
        {
            let batches = partition.acknowledgement_batches.iter();
            let mut batches = batches.map(|it| (it.first_offset, it.last_offset, &it.acknowledge_types[..]));
            let log = log_id(topic.topic_id, partition.partition_index);
            parsed.push((log, acknowledgements::parse(&mut batches, body.is_renew_ack)));
        }

        let mut pending = Pending::new(request, member, false);
        self.acknowledge(
            request.id,
            &mut pending,
            parsed,
            Checks::new(request, ApiKey::ShareAcknowledge, replicas),
            cx,
        );
        self.register(request.id, pending, body.share_session_epoch, cx);
    }

    fn begin_fetch(
        &mut self,
        request: &Request,
        body: &ShareFetchRequest,
        replicas: &Replicas,
        cx: &mut Context<'_>,
    ) -> Result<(), ApiError> {
        let invalid = |message| Err(ApiError::new(ErrorCode::InvalidRequest, message));
        let member = member_of(body.group_id.as_ref(), body.member_id.as_ref(), cx)?;
        let epoch = body.share_session_epoch;

        let now = cx.now.mono;
        let mut parsed = Parsed::new();
        for (topic, partition) in
            body.topics.iter().flat_map(|topic| topic.partitions.iter().map(move |one| (topic, one)))
        {
            if !partition.acknowledgement_batches.is_empty() {
                let batches = partition.acknowledgement_batches.iter();
                let mut batches = batches.map(|it| (it.first_offset, it.last_offset, &it.acknowledge_types[..]));
                let log = log_id(topic.topic_id, partition.partition_index);
                parsed.push((log, acknowledgements::parse(&mut batches, body.is_renew_ack)));
            }
        }

        if body.is_renew_ack && [body.max_bytes, body.min_bytes, body.max_records, body.max_wait_ms] != [0; 4] {
            return invalid("MaxBytes, MinBytes, MaxRecords and MaxWaitMs must be 0 if IsRenewAck is true.");
        }

        if body.max_records < 0 {
            return invalid("MaxRecords must not be negative.");
        }
        if !matches!(body.share_acquire_mode, 0 | 1) {
            return invalid("ShareAcquireMode must be 0 (batch-optimized) or 1 (record-limit).");
        }
        if epoch == OPEN && !parsed.is_empty() {
            return invalid("A request that opens a share session cannot acknowledge records.");
        }

        let mut pending = Pending::new(request, member, true);
        let deadline = now.plus_ms(body.max_wait_ms.into());
        match self.update_session(request, body, &pending.member, cx) {
            Ok(()) => {}
            // Delay the response, because clients retry at once.
            Err(ErrorCode::ShareSessionLimitReached) => {
                pending.error = Some(ErrorCode::ShareSessionLimitReached);
                self.pending.insert(request.id, pending);
                self.rejected.insert(request.id);
                self.deadlines.set(Deadline::Request(request.id), deadline);
                return Ok(());
            }
            Err(code) => return Err(code.into()),
        }

        let unsigned = |value: i32| u64::try_from(value).unwrap_or(0);
        let budget = Budget {
            records: unsigned(body.max_records),
            bytes: unsigned(body.max_bytes).min(cx.config.fetch_max_bytes.into()),
            batch_size: unsigned(body.batch_size),
            is_exact: body.share_acquire_mode == 1,
            is_untouched: true,
        };

        if budget.records > 0 && budget.bytes > 0 {
            let min_bytes = unsigned(body.min_bytes).min(budget.bytes);
            pending.fetch = Some(Fetch {
                budget,
                min_bytes,
                opens_session: epoch == OPEN,
                arrived: now,
                deadline,
                grace_deadline: None,
            });
        }

        self.acknowledge(request.id, &mut pending, parsed, Checks::new(request, ApiKey::ShareFetch, replicas), cx);
        self.register(request.id, pending, epoch, cx);
        Ok(())
    }

    fn update_session(
        &mut self,
        request: &Request,
        body: &ShareFetchRequest,
        member: &Member,
        cx: &mut Context<'_>,
    ) -> Result<(), ErrorCode> {
        let growth = self.sessions.growth(member, requested_logs(body));
        if body.share_session_epoch == OPEN {
            // The member keeps its locks, and can acknowledge those records in the new session.
            for log in self.sessions.remove(member) {
                self.leave(member, log);
            }
            self.sessions.open(member, request, cx.config.share_partitions.max_sessions)?;
        } else {
            self.sessions.resume(member, body.share_session_epoch, request)?;
        }

        if body.share_session_epoch == CLOSE {
            return Ok(());
        }
        if cx.admit(cx.usage(StateKind::ShareSessions, self.session_bytes()), growth, request.into()).is_err() {
            self.discard_session(member, cx);
            return Err(ErrorCode::ShareSessionLimitReached);
        }

        for log in requested_logs(body) {
            match self.sessions.add(member, log, cx.now.mono) {
                Ok(is_new) => self.table.get_or_insert(log, &member.group).sessions += usize::from(is_new),
                Err(code) => {
                    self.close_session(member, cx);
                    return Err(code);
                }
            }
        }

        for topic in &body.forgotten_topics_data {
            for log in topic.partitions.iter().map(|partition| log_id(topic.topic_id, *partition)) {
                if self.sessions.forget(member, log) {
                    self.leave(member, log);
                }
            }
        }

        Ok(())
    }

    fn acknowledge(
        &mut self,
        id: RequestId,
        pending: &mut Pending,
        parsed: Parsed,
        checks: Checks<'_>,
        cx: &mut Context<'_>,
    ) {
        let member = pending.member.clone();
        let image = cx.image;
        let settings = settings(&member.group, cx.config, image);
        for (log, acknowledgements) in parsed {
            let result = checks.leader(log, cx).map_err(ApiError::from).and(acknowledgements).and_then(|parsed| {
                if parsed.is_empty() {
                    return Ok(());
                }

                let partition =
                    self.table.get_mut(log, &member.group).and_then(|it| it.active()).ok_or_else(not_acquired)?;
                if partition.acknowledge(&member.id, &parsed, &settings, cx.now.mono)? {
                    partition.writer.requests.push(id);
                    pending.unconfirmed += 1;
                }

                self.touch(key_of(&member.group, log));
                Ok(())
            });

            // A request can list a partition twice. Its result is then an error unless both entries have succeeded.
            let reported = &mut pending.result(log).acknowledge_error;
            *reported = reported.take().or(result.err());
        }
    }

    fn register(&mut self, id: RequestId, pending: Pending, epoch: i32, cx: &Context<'_>) {
        if epoch == CLOSE {
            self.close_session(&pending.member, cx);
        }
        self.pending.insert(id, pending);
        self.ready.insert(id);
    }

    /// Closes the sessions of a connection that has closed.
    pub(crate) fn on_connection_closed(&mut self, connection: ConnectionId, cx: &Context<'_>) {
        for member in self.sessions.on_connection(connection) {
            self.close_session(&member, cx);
        }
    }

    /// Ends a session, and lets a rejected member try again.
    fn close_session(&mut self, member: &Member, cx: &Context<'_>) {
        self.discard_session(member, cx);
        self.ready.extend(self.rejected.pop_first());
    }

    /// Removes a session, and releases the records that its member holds.
    fn discard_session(&mut self, member: &Member, cx: &Context<'_>) {
        let settings = settings(&member.group, cx.config, cx.image);
        for log in self.sessions.remove(member) {
            if let Some(partition) = self.table.get_mut(log, &member.group).and_then(|it| it.active()) {
                partition.release_all(&member.id, &settings, cx.now.mono);
            }
            self.leave(member, log);
        }
    }

    /// Notes that a session no longer has a partition.
    fn leave(&mut self, member: &Member, log: LogId) {
        self.table.get_mut(log, &member.group).expect("each partition of a session has an entry").sessions -= 1;
        self.touch(key_of(&member.group, log));
    }
}

fn member_of(group: Option<&String>, id: Option<&String>, cx: &Context<'_>) -> Result<Member, ApiError> {
    if !cx.image.has_share_groups() {
        let message = "Share groups are disabled; enable them by upgrading the feature share.version.";
        return Err(ApiError::new(ErrorCode::UnsupportedVersion, message));
    }

    let invalid = |message| ApiError::new(ErrorCode::InvalidRequest, message);
    let group = group.ok_or_else(|| invalid("The group id must not be null."))?;
    let id = id.filter(|id| (1..=MAX_MEMBER_ID_BYTES).contains(&id.len()));
    let id = id.ok_or_else(|| invalid("The member id must have from 1 to 36 characters."))?;
    Ok(Member { id: id.as_str().into(), group: group.as_str().into() })
}

fn requested_logs(body: &ShareFetchRequest) -> impl Iterator<Item = LogId> {
    body.topics.iter().flat_map(|topic| topic.partitions.iter().map(|it| log_id(topic.topic_id, it.partition_index)))
}

const fn log_id(topic_id: TopicId, partition: i32) -> LogId {
    LogId { topic_id, partition: PartitionId::new(partition) }
}
