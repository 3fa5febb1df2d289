//! Automatic topic creation: topics named in Metadata requests (`auto.create.topics.enable`), and a coordinator's
//! internal topic when it is first needed.

use alloc::boxed::Box;
use alloc::string::{String, ToString};
use alloc::vec::Vec;

use ottla_collections::{OrdSet, Order as _};
use ottla_extension::tags::AUTO_CREATED_TAG;
use ottla_protocol::ErrorCode;
use ottla_protocol::messages::create_topics_request::{CreatableTopic, CreatableTopicConfig};
use ottla_protocol::messages::create_topics_response::CreateTopicsResponse;
use ottla_protocol::messages::{CreateTopicsRequest, MetadataRequest, RequestBody};

use crate::api::is_invalid_metadata_request;
use crate::broker::channel::{Purpose, cause_of};
use crate::broker::shared::{BrokerState, Shared};
use crate::config::{NodeConfig, broker};
use crate::context::Context;
use crate::describe;
use crate::interface::input::{Request, RequestId};
use crate::metadata::{CoordinatorTopic, MetadataCause, MetadataEvent, MetadataEventKind, names};
use crate::primitives::log_limiter::LogLimiter;

/// The topics being created, and the requests waiting for them.
#[derive(Debug, Default)]
pub(crate) struct AutoTopicCreation {
    being_created: OrdSet<String>,
    waiting: Vec<(Box<Request>, Vec<String>)>,
}

impl AutoTopicCreation {
    /// Parks a request until the creation of all `topics` has succeeded or failed.
    pub(crate) fn wait(&mut self, request: Box<Request>, topics: Vec<String>) {
        self.waiting.push((request, topics));
    }

    /// Removes and returns all parked requests.
    pub(crate) fn take_waiting(&mut self) -> impl Iterator<Item = RequestId> + use<> {
        core::mem::take(&mut self.waiting).into_iter().map(|(request, _)| request.id)
    }

    pub(crate) fn forget(&mut self, request: RequestId) {
        self.waiting.retain(|(waiting, _)| waiting.id != request);
    }

    /// Starts creating the missing topics that a request needs, if auto-creation is allowed. Returns the topics that
    /// the request must wait for.
    #[expect(clippy::wildcard_enum_match_arm, reason = "only these requests create topics automatically")]
    pub(crate) fn create_needed_topics(
        &mut self,
        request: &Request,
        static_config: &NodeConfig,
        shared: &mut Shared,
        cx: &Context<'_>,
    ) -> Vec<String> {
        if shared.state != BrokerState::Serving {
            return Vec::new();
        }

        let needed = match &request.body {
            RequestBody::Metadata(body) => missing_topics(request, body, static_config, cx),
            RequestBody::FindCoordinator(body) => {
                let topic = CoordinatorTopic::by_key_type(body.key_type).map(CoordinatorTopic::name);
                topic.filter(|name| cx.image.topics.by_name(name).is_none()).map(Into::into).into_iter().collect()
            }
            _ => return Vec::new(),
        };
        self.create(&needed, || cause_of(request), static_config, shared, cx);
        needed
    }

    /// Starts creating a coordinator's topic that this broker itself needs.
    pub(crate) fn create_internal(
        &mut self,
        topic: CoordinatorTopic,
        static_config: &NodeConfig,
        shared: &mut Shared,
        cx: &Context<'_>,
    ) {
        if shared.state == BrokerState::Serving {
            self.create(&[topic.name().into()], || MetadataCause::Node, static_config, shared, cx);
        }
    }

    /// Starts creating a share group's dead-letter topic (KIP-1191).
    pub(crate) fn create_dead_letter_topic(
        &mut self,
        name: &str,
        configs: Vec<(&str, String)>,
        static_config: &NodeConfig,
        shared: &mut Shared,
        cx: &Context<'_>,
    ) {
        if shared.state == BrokerState::Serving && self.being_created.insert(name.into()) {
            let configs = configs.into_iter().map(to_config).collect();
            let topic = CreatableTopic { configs, ..to_create(name, static_config, cx) };
            let body = CreateTopicsRequest { topics: [topic].into(), ..Default::default() };
            shared.channel.send(Purpose::Topics([name.into()].into()), MetadataCause::Node, body);
        }
    }

    fn create(
        &mut self,
        needed: &[String],
        cause: impl FnOnce() -> MetadataCause,
        static_config: &NodeConfig,
        shared: &mut Shared,
        cx: &Context<'_>,
    ) {
        let new = needed.iter().filter(|name| !self.being_created.contains(*name));
        let topics: Vec<CreatableTopic> = new.map(|name| to_create(name, static_config, cx)).collect();
        if !topics.is_empty() {
            let names: Vec<String> = topics.iter().map(|topic| topic.name.clone()).collect();
            self.being_created.extend(names.iter().cloned());
            let body = CreateTopicsRequest { topics, ..Default::default() };
            shared.channel.send(Purpose::Topics(names), cause(), body);
        }
    }

    /// Handles the CreateTopics response and returns the requests whose wait is over, with their topics.
    pub(crate) fn on_response(
        &mut self,
        names: &[String],
        response: CreateTopicsResponse,
        limiter: &mut LogLimiter,
        cx: &mut Context<'_>,
    ) -> Vec<(Box<Request>, Vec<String>)> {
        self.report_failures(response, limiter, cx);
        for name in names {
            self.being_created.remove(name);
        }

        let being_created = &self.being_created;
        let is_due = |(_, needed): &mut (Box<Request>, Vec<String>)| !needed.iter().any(|n| being_created.contains(n));
        self.waiting.extract_if(.., is_due).collect()
    }

    /// Logs each failure with its reason, because a client may only see that the topic is missing.
    pub(crate) fn report_failures(
        &self,
        response: CreateTopicsResponse,
        limiter: &mut LogLimiter,
        cx: &mut Context<'_>,
    ) {
        for topic in response.topics {
            let code = ErrorCode::from_code(topic.error_code).unwrap_or(ErrorCode::UnknownServerError);
            let is_failure = !matches!(code, ErrorCode::None | ErrorCode::TopicAlreadyExists);
            if is_failure && limiter.admit(("topic", &topic.name), cx.now.mono).is_some() {
                let waiting = self.waiting.iter().find(|(_, needed)| needed.contains(&topic.name));
                let cause = waiting.map_or(MetadataCause::Node, |(request, _)| cause_of(request));
                let reason = topic.error_message.unwrap_or_default();
                let kind = MetadataEventKind::TopicNotCreated { topic: topic.name.into(), code, reason };
                cx.events.report_metadata(MetadataEvent { cause, kind });
            }
        }
    }
}

/// Returns the topics of a Metadata request that do not exist and may be auto-created.
fn missing_topics(
    request: &Request,
    body: &MetadataRequest,
    static_config: &NodeConfig,
    cx: &Context<'_>,
) -> Vec<String> {
    let is_allowed = static_config.auto_create_topics_enable
        && (request.version < 4 || body.allow_auto_topic_creation)
        && !is_invalid_metadata_request(body, request.version);
    if !is_allowed {
        return Vec::new();
    }

    let is_missing = |name: &&str| {
        cx.image.topics.by_name(name).is_none() && names::check_new(name).is_ok() && !names::is_internal(name)
    };
    let is_reserved = |name: &&str| {
        // The consumers of a topic in a mirror's source would never see what is written here.
        cx.image.configs.is_in_mirror_source(name) || cx.image.deleted_names.is_reserved(name, cx.now.wall)
    };

    let requested = describe::topics_by_name(body, request.version).into_iter();
    let allowed = requested.filter(is_missing).filter(|name| !is_reserved(name));
    let mut missing: Vec<String> = allowed.map(ToString::to_string).collect();
    missing.order();
    missing.dedup();
    missing
}

fn to_create(name: &str, static_config: &NodeConfig, cx: &Context<'_>) -> CreatableTopic {
    let name = name.to_string();
    let Some(definition) = CoordinatorTopic::by_name(&name).map(|topic| topic.definition(static_config)) else {
        // As in Apache Kafka, the controller's defaults apply unless this broker sets its own (KIP-1211).
        let sets_partitions = static_config.properties.contains_key(broker::NUM_PARTITIONS.name);
        let num_partitions = if sets_partitions { static_config.num_partitions } else { -1 };
        let replication_factor = static_config.default_replication_factor.unwrap_or(-1);

        let mut topic = CreatableTopic { name, num_partitions, replication_factor, ..Default::default() };
        AUTO_CREATED_TAG.mark(&mut topic.unknown_tagged_fields);
        return topic;
    };

    let brokers = cx.image.brokers.values().filter(|broker| broker.is_active()).count();
    CreatableTopic {
        name,
        num_partitions: definition.partitions,
        // Cap the replication factor at the number of active brokers. The controller adds the missing replicas as
        // brokers join.
        replication_factor: definition.replication_factor.min(i16::try_from(brokers).unwrap_or(i16::MAX).max(1)),
        configs: definition.configs.into_iter().map(to_config).collect(),
        ..Default::default()
    }
}

fn to_config((name, value): (&str, String)) -> CreatableTopicConfig {
    CreatableTopicConfig { name: name.to_string(), value: Some(value), ..Default::default() }
}
