//! Offset commits inside a producer's transaction (TxnOffsetCommit; KIP-98, KIP-447), and the transaction's markers.

use alloc::boxed::Box;
use alloc::vec::Vec;

use ottla_protocol::ErrorCode;
use ottla_protocol::ids::{LogId, ProducerIdAndEpoch};
use ottla_protocol::messages::offset_commit_request::{OffsetCommitRequestPartition, OffsetCommitRequestTopic};
use ottla_protocol::messages::txn_offset_commit_response::{
    TxnOffsetCommitResponsePartition, TxnOffsetCommitResponseTopic,
};
use ottla_protocol::messages::{
    OffsetCommitRequest, OffsetCommitResponse, TxnOffsetCommitRequest, TxnOffsetCommitResponse,
};

use super::completion::Completion;
use super::lookups::Committer;
use super::{GroupCoordinator, Groups, check_group_id};
use crate::api::{Api as _, txn_offset_commit_error};
use crate::calls::verifier::{ClientProtocol, Verdicts, Verification, VerificationError, Verifier, WriteRequest};
use crate::context::Context;
use crate::coordinators::group::offsets::{self, Admission, PendingResponse};
use crate::coordinators::shard::{Write, WriteKind};
use crate::interface::event::Cause;
use crate::interface::input::{Request, RequestId};
use crate::metadata::{Image, TopicIds, Viewer, locate_for};
use crate::replica::{Guard, Marker, MarkerSlot, Replicas, TransactionCheck};

/// From this TxnOffsetCommit version on, the group coordinator adds the group's `__consumer_offsets` partition to the
/// transaction (KIP-890). With earlier versions, the producer adds the partition.
const FIRST_VERSION_WITH_IMPLICIT_ADD: i16 = 5;

/// A TxnOffsetCommit request that waits for the transaction coordinator.
#[derive(Debug)]
pub(super) struct UnverifiedCommit {
    request: Request,
    body: TxnOffsetCommitRequest,
    log: LogId,
    guard: Guard,
}

impl GroupCoordinator {
    pub(super) fn commit_transactional_offsets(
        &mut self,
        request: &Request,
        body: TxnOffsetCommitRequest,
        replicas: &mut Replicas,
        verifier: &mut Verifier,
        cx: &mut Context<'_>,
    ) {
        let producer = ProducerIdAndEpoch::new(body.producer_id, body.producer_epoch);
        let found = check_group_id(&body.group_id).and_then(|()| self.find(&body.group_id, cx.image));
        let found = found.and_then(|(log, _)| {
            producer.check_valid()?;
            Ok((log, replicas.get_mut(log).ok_or(ErrorCode::NotCoordinator)?))
        });

        let (log, replica) = match found {
            Ok(found) => found,
            Err(code) => return self.reject(request, &body, &body.group_id, code, cx),
        };

        let protocol = ClientProtocol::of(request.version, FIRST_VERSION_WITH_IMPLICIT_ADD);
        if !protocol.needs_coordinator(cx.config) {
            return self.write_transactional_offsets(request, &body, TransactionCheck::None, cx);
        }
        let Some(guard) = replica.begin_verification(producer, None, cx.now.mono) else {
            return self.write_transactional_offsets(request, &body, verified(None), cx);
        };

        verifier.submit(Verification {
            requester: WriteRequest::TxnOffsetCommit(request.id),
            transactional_id: body.transactional_id.clone(),
            producer,
            protocol,
            partitions: [replica.name.clone()].into(),
            started_at: cx.now.mono,
        });
        self.shared.unverified.insert(request.id, UnverifiedCommit { request: request.clone(), body, log, guard });
    }

    /// Continues a TxnOffsetCommit request. The member is validated only now, since it may have been fenced while the
    /// request waited for the transaction coordinator.
    pub(crate) fn on_verified(
        &mut self,
        request: RequestId,
        verdicts: Verdicts,
        replicas: &mut Replicas,
        cx: &mut Context<'_>,
    ) {
        let Some(UnverifiedCommit { request, body, log, guard }) = self.shared.unverified.remove(&request) else {
            return;
        };

        let code = match verdicts.into_iter().collect() {
            Ok(()) => return self.write_transactional_offsets(&request, &body, verified(Some(guard)), cx),
            Err(VerificationError::Rejected(code)) => {
                if let Some(replica) = replicas.get_mut(log) {
                    replica.cancel_verification(ProducerIdAndEpoch::new(body.producer_id, body.producer_epoch), guard);
                }
                code
            }
            Err(VerificationError::Unavailable(_)) => cx.coordinator_error(ErrorCode::CoordinatorLoadInProgress),
        };

        // No group state was read, so the response need not wait for a commit.
        cx.respond(request.id, unverified_response(&body, request.version, code, cx.image).into());
    }

    fn write_transactional_offsets(
        &mut self,
        request: &Request,
        body: &TxnOffsetCommitRequest,
        check: TransactionCheck,
        cx: &mut Context<'_>,
    ) {
        let handler = |groups: &mut Groups<'_>, request: &Request, body: &_, cx: &mut Context<'_>| {
            groups.write_transactional_offsets(request, body, check, cx)
        };
        self.serve(request, body, &body.group_id, handler, cx);
    }

    /// Queues a marker behind the shard's other writes. Its result is reported by [`Self::take_marker_results`].
    pub(crate) fn write_marker(&mut self, log: LogId, marker: Marker, slot: MarkerSlot, cx: &mut Context<'_>) {
        let write = Write {
            kind: WriteKind::Marker(marker),
            ..Write::new(Vec::new(), Some(Completion::Marker(slot)), Cause::Node)
        };
        if let Err(code) = self.execute_on(log, cx, |groups, cx| groups.writes.push(write, cx.now.mono)) {
            self.shared.marker_results.push((slot, Err(code)));
        }
    }

    pub(crate) fn take_marker_results(&mut self) -> Vec<(MarkerSlot, Result<(), ErrorCode>)> {
        core::mem::take(&mut self.shared.marker_results)
    }
}

impl Groups<'_> {
    fn write_transactional_offsets(
        &mut self,
        request: &Request,
        body: &TxnOffsetCommitRequest,
        check: TransactionCheck,
        cx: &mut Context<'_>,
    ) -> Result<(), ErrorCode> {
        let (commit, commit_version) = to_offset_commit(body, request.version);
        self.check_transactional_commit(&commit, commit_version, cx)?;

        let max_metadata = cx.config.groups.offset_metadata_max_bytes;
        let Admission { mut records, rejections } =
            offsets::admit(&commit, commit_version, Viewer::Client, cx.image, max_metadata, cx.now.wall);
        if records.is_empty() {
            let response = PendingResponse { topics: commit.topics, rejections }.build(Ok(()));
            cx.respond(request.id, to_response(response, request.version).into());
            return Ok(());
        }

        self.check_losses(&commit, &records, Cause::Request(request.id), cx)?;
        self.prepare_offsets(Committer::Producer(&request.origin), &body.group_id, &mut records, request, cx)?;

        let producer = ProducerIdAndEpoch::new(body.producer_id, body.producer_epoch);
        let response = PendingResponse { topics: commit.topics, rejections };
        let completion = Completion::TxnOffsetCommit(request.id, request.version, Box::new(response));
        let write = Write::new(records, Some(completion), Cause::Request(request.id));
        self.queue(&body.group_id, Write { kind: WriteKind::Transactional(producer, check), ..write }, cx);
        Ok(())
    }

    /// Fences a producer whose consumer has lost its partitions (KIP-447). Skips the check if the request has no member
    /// id, no instance id and no generation.
    fn check_transactional_commit(
        &self,
        commit: &OffsetCommitRequest,
        commit_version: i16,
        cx: &Context<'_>,
    ) -> Result<(), ErrorCode> {
        let generation = commit.generation_id_or_member_epoch;
        match self.state.groups.get(commit.group_id.as_str()) {
            _ if generation < 0 && commit.member_id.is_empty() && commit.group_instance_id.is_none() => Ok(()),
            Some(group) => group.members.check_transactional_commit(commit_version, commit, cx),
            None if generation < 0 => Ok(()),
            None => Err(ErrorCode::GroupIdNotFound),
        }
    }
}

/// Fails every partition with `code`, except that an unknown partition gets its own error, as in Kafka.
fn unverified_response(
    body: &TxnOffsetCommitRequest,
    version: i16,
    code: ErrorCode,
    image: &Image,
) -> TxnOffsetCommitResponse {
    let mut response = body.error_response(version, &code.into());
    for topic in &mut response.topics {
        let id = TopicIds::TXN_OFFSET_COMMIT.topic(version, &topic.name, topic.topic_id);
        for partition in &mut topic.partitions {
            if let Err(unknown) = locate_for(Viewer::Client, image, id, partition.partition_index) {
                partition.error_code = unknown.code();
            }
        }
    }

    response
}

const fn verified(guard: Option<Guard>) -> TransactionCheck {
    TransactionCheck::Verified { guard, starts_at_zero: false }
}

/// Returns the equivalent OffsetCommit request and its version.
fn to_offset_commit(body: &TxnOffsetCommitRequest, version: i16) -> (OffsetCommitRequest, i16) {
    let topics = body.topics.iter().map(|topic| {
        let partitions = topic.partitions.iter().map(|partition| OffsetCommitRequestPartition {
            partition_index: partition.partition_index,
            committed_offset: partition.committed_offset,
            committed_leader_epoch: partition.committed_leader_epoch,
            committed_metadata: partition.committed_metadata.clone(),
            ..Default::default()
        });

        let name = topic.name.clone();
        let topic_id = topic.topic_id;
        OffsetCommitRequestTopic { name, topic_id, partitions: partitions.collect(), ..Default::default() }
    });

    let request = OffsetCommitRequest {
        group_id: body.group_id.clone(),
        generation_id_or_member_epoch: body.generation_id_or_member_epoch,
        member_id: body.member_id.clone(),
        group_instance_id: body.group_instance_id.clone(),
        topics: topics.collect(),
        ..Default::default()
    };
    (request, TopicIds::OFFSET_COMMIT.first_version - i16::from(!TopicIds::TXN_OFFSET_COMMIT.are_used(version)))
}

/// Converts an OffsetCommit response to a TxnOffsetCommit response.
pub(super) fn to_response(response: OffsetCommitResponse, version: i16) -> TxnOffsetCommitResponse {
    let error_code =
        |code| ErrorCode::from_code(code).map_or(code, |code| txn_offset_commit_error(code, version).code());
    let topics = response.topics.into_iter().map(|topic| {
        let partitions = topic.partitions.iter().map(|partition| TxnOffsetCommitResponsePartition {
            partition_index: partition.partition_index,
            error_code: error_code(partition.error_code),
            ..Default::default()
        });
        let partitions = partitions.collect();
        TxnOffsetCommitResponseTopic { name: topic.name, topic_id: topic.topic_id, partitions, ..Default::default() }
    });
    TxnOffsetCommitResponse { topics: topics.collect(), ..Default::default() }
}
