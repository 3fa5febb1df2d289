//! Handlers for OffsetCommit, OffsetFetch and OffsetDelete.

use alloc::boxed::Box;
use alloc::vec::Vec;

use ottla_extension::mirror::MirrorId;
use ottla_extension::tags::BRIEF_RESPONSE_TAG;
use ottla_protocol::ErrorCode;
use ottla_protocol::group::GroupRecord;
use ottla_protocol::ids::{PartitionId, TopicId};
use ottla_protocol::messages::offset_delete_response::{OffsetDeleteResponsePartition, OffsetDeleteResponseTopic};
use ottla_protocol::messages::offset_fetch_request::OffsetFetchRequestGroup;
use ottla_protocol::messages::{
    OffsetCommitKey, OffsetCommitRequest, OffsetDeleteRequest, OffsetDeleteResponse, OffsetFetchRequest,
};

use super::completion::Completion;
use super::group::Group;
use super::lookups::Committer;
use super::reads::Visibility;
use super::{GroupCoordinator, Groups};
use crate::api::to_batched_group;
use crate::config::Defaults;
use crate::context::Context;
use crate::coordinators::group::offsets::{self, Admission, Membership, Offsets, PendingResponse};
use crate::coordinators::group::share::Share;
use crate::interface::event::Cause;
use crate::interface::input::Request;
use crate::metadata::{TopicIds, TopicRef, Viewer, locate_for};

/// The first OffsetCommit version that supports member epochs (KIP-848).
const FIRST_VERSION_WITH_EPOCHS: i16 = 9;

impl GroupCoordinator {
    pub(super) fn commit_offsets(&mut self, request: &Request, mut body: OffsetCommitRequest, cx: &mut Context<'_>) {
        // Bypass `serve`, because OffsetCommit accepts an empty group id.
        let result = self
            .log_of(&body.group_id, cx.image)
            .and_then(|log| self.execute_on(log, cx, |groups, cx| groups.commit_offsets(request, &mut body, cx))?);
        if let Err(code) = result {
            self.reject(request, &body, &body.group_id, code, cx);
        }
    }

    pub(super) fn fetch_offsets(&mut self, request: &Request, body: &OffsetFetchRequest, cx: &mut Context<'_>) {
        self.note_lookup(request, body, cx);

        let build = |coordinator: &Self, visibility, cx: &Context<'_>| {
            let offsets = |group: &_| coordinator.offsets_of(group, visibility, cx);
            let membership = |id: &str| coordinator.membership_of(id, cx);
            let mut response = offsets::fetch_response(body.clone(), request.version, cx.image, offsets, membership);
            if BRIEF_RESPONSE_TAG.is_in(&body.unknown_tagged_fields) {
                coordinator.report_activity(&mut response, cx);
            }
            response.into()
        };
        // Wait for pending writes only in the groups that reject the request, because a rejection may be based on
        // records that are still in flight. Returned offsets always come from replicated records.
        let rejected = body.groups.iter().filter(|group| self.offsets_of(group, Visibility::Latest, cx).is_err());
        let rejected: Vec<&str> = rejected.map(|group| group.group_id.as_str()).collect();
        self.respond_when_committed(request.id, rejected, build, cx);
    }

    fn note_lookup(&mut self, request: &Request, body: &OffsetFetchRequest, cx: &mut Context<'_>) {
        let requested = match &body.groups[..] {
            [] if body.topics.is_some() => &to_batched_group(body.clone()),
            [only] if only.topics.is_some() => only,
            // A consumer has only one group, and names its partitions.
            _ => return,
        };

        // Ignore the error: the client repeats its request at the coordinator.
        let _ = self.execute(&requested.group_id, cx, |groups, cx| {
            let offsets = groups.state.groups.get(requested.group_id.as_str()).map(|group| &group.offsets);
            groups.shared.lookups.on_fetch(&request.origin, requested, body.require_stable, offsets, cx.image);
            groups.shared.runs.on_lookup(request, requested, cx);
            Ok(())
        });
    }

    fn offsets_of(
        &self,
        requested: &OffsetFetchRequestGroup,
        visibility: Visibility,
        cx: &Context<'_>,
    ) -> Result<Option<&Offsets>, ErrorCode> {
        let Some(group) = self.group(&requested.group_id, visibility, cx)? else { return Ok(None) };
        group.members.check_fetch(requested.member_id.as_deref(), requested.member_epoch)?;
        Ok(Some(&group.offsets))
    }

    /// Returns `None` if the group gets no offsets for new partitions.
    fn membership_of(&self, id: &str, cx: &Context<'_>) -> Option<Membership> {
        if cx.config.defaults == Defaults::Kafka {
            return None;
        }

        let members = &self.group(id, Visibility::Latest, cx).ok()??.members;
        Some(if !members.is_empty() {
            Membership::Active
        } else if members.protocol_type().is_empty() {
            Membership::Standalone
        } else {
            Membership::Stopped
        })
    }

    /// Tells the groups that subscribe to a topic that it has grown from `old_count` partitions.
    pub(crate) fn on_topic_grown(&mut self, topic_id: TopicId, old_count: u32, cx: &mut Context<'_>) {
        for log in Vec::from_iter(self.shards().map(|(log, _)| log)) {
            // Ignore the error, which occurs only during shutdown.
            let _ = self.execute_on(log, cx, |groups, cx| groups.on_topic_grown(topic_id, old_count, cx));
        }
    }
}

impl Groups<'_> {
    fn on_topic_grown(&mut self, topic_id: TopicId, old_count: u32, cx: &Context<'_>) {
        let Some(topic) = cx.image.topics.by_id(topic_id) else { return };

        for id in self.state.activity.active() {
            if let Some(group) = self.state.groups.get_mut(id)
                && group.members.subscription_filter()(&topic.name)
            {
                group.offsets.on_topic_grown(topic, old_count);
            }
        }
    }

    /// Takes the topics out of `body`, unless the whole request fails.
    fn commit_offsets(
        &mut self,
        request: &Request,
        body: &mut OffsetCommitRequest,
        cx: &mut Context<'_>,
    ) -> Result<(), ErrorCode> {
        let viewer = Viewer::of(request);
        // A restore does not compete with the group's members, because they cannot see its topic yet.
        if !viewer.is_restore() || self.share_group_mut(&body.group_id).is_some() {
            self.check_commit(request.version, body, cx)?;
        } else if let Viewer::Mirror(mirror) = viewer {
            self.check_home(mirror, request.version, body, cx)?;
        }

        let max_metadata = cx.config.groups.offset_metadata_max_bytes;
        let Admission { mut records, rejections } =
            offsets::admit(body, request.version, viewer, cx.image, max_metadata, cx.now.wall);
        if !records.is_empty() {
            self.check_losses(body, &records, Cause::Request(request.id), cx)?;
            self.prepare_offsets(Committer::Consumer(&request.origin), &body.group_id, &mut records, request, cx)?;
        }

        let response = PendingResponse { topics: core::mem::take(&mut body.topics), rejections };
        if records.is_empty() {
            cx.respond(request.id, response.build(Ok(())).into());
        } else {
            let completion = Completion::OffsetCommit(request.id, response);
            self.write(&body.group_id, records, Some(completion), Cause::Request(request.id), cx);
        }

        Ok(())
    }

    /// Adds what the group `id` consumes without an offset to the `records` of its commit, and admits their memory.
    pub(super) fn prepare_offsets(
        &mut self,
        committer: Committer<'_>,
        id: &str,
        records: &mut [GroupRecord],
        request: &Request,
        cx: &mut Context<'_>,
    ) -> Result<(), ErrorCode> {
        let group = self.state.groups.get(id);
        let offsets = group.map(|group| &group.offsets);
        self.shared.lookups.on_commit(committer, id, offsets, records);
        offsets::mark_known_partitions(offsets, records, cx.image);
        if let Some(pattern) = group.and_then(Group::pattern) {
            offsets::mark_pattern(&pattern, records);
        }

        self.admit_offsets(id, offsets, records, request, cx)
    }

    /// Rejects a mirror's commit in its readable copies once the group has moved here (ADR 0042). A client without a
    /// generation is the command that moves the group back, which only members can stop.
    fn check_home(
        &self,
        mirror: MirrorId<'_>,
        version: i16,
        body: &OffsetCommitRequest,
        cx: &Context<'_>,
    ) -> Result<(), ErrorCode> {
        let Some(group) = self.state.groups.get(body.group_id.as_str()) else { return Ok(()) };
        let has_commits = mirror.generation.is_some() && group.offsets.has_own_commit_in_copy(cx.image);
        let may_subscribe = group.members.subscription_filter();

        for topic in &body.topics {
            let named = TopicIds::OFFSET_COMMIT.topic(version, &topic.name, topic.topic_id);
            if let Ok(visible) = Viewer::Client.find(cx.image, named)
                && (has_commits || may_subscribe(&visible.name))
            {
                return Err(ErrorCode::NonEmptyGroup);
            }
        }
        Ok(())
    }

    fn check_commit(&mut self, version: i16, body: &OffsetCommitRequest, cx: &Context<'_>) -> Result<(), ErrorCode> {
        match self.state.groups.get_mut(body.group_id.as_str()) {
            Some(group) => group.members.check_commit(version, body, cx),
            None if body.generation_id_or_member_epoch < 0 => Ok(()),
            None if version >= FIRST_VERSION_WITH_EPOCHS => Err(ErrorCode::GroupIdNotFound),
            None => Err(ErrorCode::IllegalGeneration),
        }
    }
}

/// Handles OffsetDelete.
pub(super) fn delete(
    groups: &mut Groups<'_>,
    request: &Request,
    body: &OffsetDeleteRequest,
    cx: &mut Context<'_>,
) -> Result<(), ErrorCode> {
    let group = groups.state.groups.get(body.group_id.as_str()).ok_or(ErrorCode::GroupIdNotFound)?;
    if group.members.get::<Share>().is_some() {
        return Err(ErrorCode::GroupIdNotFound);
    }
    if group.members.classic().is_some() && !group.members.is_empty() && group.members.protocol_type() != "consumer" {
        return Err(ErrorCode::NonEmptyGroup);
    }

    let mut response = OffsetDeleteResponse::default();
    let mut records = Vec::new();
    let may_subscribe = group.members.subscription_filter();
    for topic in &body.topics {
        let is_subscribed = may_subscribe(&topic.name);
        let partitions = topic.partitions.iter().map(|partition| {
            let index = partition.partition_index;
            let is_known = locate_for(Viewer::Client, cx.image, TopicRef::Name(&topic.name), index).is_ok();
            let code = match (is_known, is_subscribed) {
                (false, _) => ErrorCode::UnknownTopicOrPartition,
                (true, true) => ErrorCode::GroupSubscribedToTopic,
                (true, false) => ErrorCode::None,
            };

            let partition = PartitionId::new(index);
            let is_stored = group.offsets.get(&topic.name, None, partition).is_some()
                || group.offsets.is_pending(&topic.name, partition);

            // A successor of this coordinator may have an offset that this one lacks.
            if code == ErrorCode::None && (is_stored || group.pending_commits > 0 || cx.may_be_fenced) {
                let key = OffsetCommitKey {
                    group: body.group_id.clone(),
                    topic: topic.name.clone(),
                    partition: index,
                    ..Default::default()
                };
                records.push(GroupRecord::OffsetCommit(key, None));
            }

            OffsetDeleteResponsePartition { partition_index: index, error_code: code.code(), ..Default::default() }
        });

        response.topics.push(OffsetDeleteResponseTopic {
            name: topic.name.clone(),
            partitions: partitions.collect(),
            ..Default::default()
        });
    }

    drop(may_subscribe);
    if records.is_empty() && group.uncommitted_changes == 0 {
        cx.respond(request.id, response.into());
    } else {
        let completion = Completion::OffsetDelete(request.id, Box::new(response));
        groups.write(&body.group_id, records, Some(completion), Cause::Request(request.id), cx);
    }

    Ok(())
}
