//! The status list of a heartbeat response, and the creation of the internal topics that it reports as missing.

use alloc::format;
use alloc::string::{String, ToString as _};
use alloc::vec::Vec;

use ottla_access::acl::{Operation, ResourceType};
use ottla_collections::OrdMap;
use ottla_protocol::ErrorCode;
use ottla_protocol::messages::create_topics_request::{CreatableTopic, CreatableTopicConfig};
use ottla_protocol::messages::streams_group_heartbeat_response::Status;
use ottla_protocol::messages::{CreateTopicsResponse, StreamsGroupHeartbeatResponse};

use super::configure::{Problem, summarize};
use super::member::tag;
use super::{Context, StreamsGroup};
use crate::api::{ENTRIES_PER_STEP, creation_cost, truncate_message};
use crate::coordinators::group::modern::{Outcome, Timer, VisibleTopics};
use crate::primitives::time::Mono;

const STALE_TOPOLOGY: i8 = 0;
const MISSING_SOURCE_TOPICS: i8 = 1;
const INCORRECTLY_PARTITIONED_TOPICS: i8 = 2;
const MISSING_INTERNAL_TOPICS: i8 = 3;
const SHUTDOWN_APPLICATION: i8 = 4;
const ASSIGNMENT_DELAYED: i8 = 5;
/// Clients that send version 0 do not know this code (KAFKA-20744).
const MISSING_CLIENT_TAGS: i8 = 6;

/// The progress of creating a group's internal topics.
#[derive(Debug, Default)]
pub(super) struct TopicCreation {
    /// The earliest time for another request, if the last one is in flight or has failed.
    retry_at: Option<Mono>,
    /// The topics that the last request failed to create, with the reasons.
    failure: Option<String>,
}

impl StreamsGroup {
    /// Sets the status list of a response. The list is never null, because null would mean "unchanged".
    pub(super) fn add_status(
        &mut self,
        response: &mut StreamsGroupHeartbeatResponse,
        version: i16,
        problem: Option<&Problem>,
        cx: &Context<'_>,
        out: &mut Outcome,
    ) {
        let problem = problem.map(|problem| match problem {
            Problem::MissingSourceTopics(detail) => (MISSING_SOURCE_TOPICS, detail.clone()),
            Problem::Invalid(detail) | Problem::IncorrectlyPartitioned(detail) => {
                (INCORRECTLY_PARTITIONED_TOPICS, detail.clone())
            }
            Problem::MissingInternalTopics(missing) => {
                let obstacle = self.create_topics(missing, cx, out).map(|obstacle| format!("; {obstacle}."));
                (MISSING_INTERNAL_TOPICS, problem.detail() + obstacle.as_deref().unwrap_or_default())
            }
        });

        let member = self.durable.members.get(response.member_id.as_str()).expect("the sender is a member");
        let own_epoch = member.metadata.topology_epoch;
        let group_epoch = self.durable.protocol.topology.as_ref().map_or(own_epoch, |it| it.record.epoch);
        let stale = (own_epoch < group_epoch).then(|| {
            format!("The member's topology epoch {own_epoch} is behind the group's topology epoch {group_epoch}.")
        });

        let delayed = self.durable.epochs.is_assigning().then(|| {
            let is_initial = self.timers.is_set(&Timer::Protocol);
            let config = if is_initial { "initial rebalance delay" } else { "assignment interval" };
            format!("Assignment delayed due to the configured {config}.")
        });

        let shutdown = self.transient.shutdown_requested_by.as_ref().map(|member_id| {
            format!(
                "Streams group member {member_id} encountered a fatal error and requested a shutdown for the entire \
                 application."
            )
        });

        let tags = cx.settings.rack_aware_tags.iter().map(String::as_str);
        let tags: Vec<_> = tags.filter(|key| version >= 1 && tag(member, key).is_none()).collect();
        let tags = (!tags.is_empty()).then(|| {
            let tags = tags.join(", ");
            format!("The client tags [{tags}] are missing, but standby tasks are placed by them. Set client.tag.KEY.")
        });

        if matches!(problem, Some((MISSING_SOURCE_TOPICS, _))) {
            // Kafka Streams fails once its source topics have been missing for two intervals, so do not shorten them.
            response.heartbeat_interval_ms = cx.settings.common.heartbeat_interval_ms;
        }

        let all = [
            stale.map(|detail| (STALE_TOPOLOGY, detail)),
            delayed.map(|detail| (ASSIGNMENT_DELAYED, detail)),
            problem,
            shutdown.map(|detail| (SHUTDOWN_APPLICATION, detail)),
            tags.map(|detail| (MISSING_CLIENT_TAGS, detail)),
        ];

        let status = |(status_code, detail)| Status {
            status_code,
            status_detail: truncate_message(detail),
            ..Default::default()
        };
        response.status = Some(all.into_iter().flatten().map(status).collect());
    }

    /// Requests the creation of missing topics if the sender may create all of them. Returns what prevents it.
    fn create_topics(&mut self, missing: &OrdMap<String, i32>, cx: &Context<'_>, out: &mut Outcome) -> Option<String> {
        let is_denied = |name: &&str| match cx.visible_topics {
            VisibleTopics::All => false,
            VisibleTopics::Describable(access) => {
                !access.may_on_cluster(Operation::Create) && !access.may(Operation::Create, ResourceType::Topic, name)
            }
            VisibleTopics::Unknown => true,
        };

        let denied: Vec<_> = missing.keys().map(String::as_str).filter(is_denied).collect();
        if !denied.is_empty() {
            return Some(format!("Unauthorized to CREATE on topics {}", summarize(denied.into_iter())));
        }

        if self.transient.creation.retry_at.is_none_or(|at| at <= cx.now.mono) {
            let backoff_ms = 2 * i64::from(cx.settings.common.heartbeat_interval_ms);
            self.transient.creation.retry_at = Some(cx.now.mono.plus_ms(backoff_ms));
            out.topics_to_create = self.next_topics(missing);
        }

        self.transient.creation.failure.as_ref().map(|failure| format!("Creation failed: {failure}"))
    }

    /// Returns as many of the missing topics as the controller should create in one step, and at least one.
    fn next_topics(&self, missing: &OrdMap<String, i32>) -> Vec<CreatableTopic> {
        let mut topics = Vec::<CreatableTopic>::new();
        let mut cost = 0;
        for topic in self.durable.protocol.topology.iter().flat_map(|topology| topology.internal_topics()) {
            let Some(partitions) = missing.get(&topic.name) else { continue };
            if topics.iter().any(|listed| listed.name == topic.name) {
                continue;
            }

            let configs = topic.topic_configs.iter().map(|config| CreatableTopicConfig {
                name: config.key.clone(),
                value: Some(config.value.clone()),
                ..Default::default()
            });

            let topic = CreatableTopic {
                name: topic.name.clone(),
                num_partitions: *partitions,
                replication_factor: if topic.replication_factor == 0 { -1 } else { topic.replication_factor },
                configs: configs.collect(),
                ..Default::default()
            };
            cost += creation_cost(&topic);

            if cost > ENTRIES_PER_STEP && !topics.is_empty() {
                break;
            }

            topics.push(topic);
        }

        topics
    }

    /// Handles the controller's response to [`Outcome::topics_to_create`].
    pub(in crate::coordinators::group) fn on_topics_created(&mut self, response: &CreateTopicsResponse) {
        let failed = response.topics.iter().filter_map(|topic| {
            let code = ErrorCode::from_code(topic.error_code).unwrap_or(ErrorCode::UnknownServerError);
            let reason = topic.error_message.clone().filter(|it| !it.is_empty()).unwrap_or_else(|| code.to_string());
            (!matches!(code, ErrorCode::None | ErrorCode::TopicAlreadyExists))
                .then(|| format!("{} ({reason})", topic.name))
        });

        let failed: Vec<_> = failed.collect();
        if failed.is_empty() {
            self.transient.creation = TopicCreation::default();
        } else {
            self.transient.creation.failure = Some(truncate_message(summarize(failed.iter().map(String::as_str))));
        }
    }
}
