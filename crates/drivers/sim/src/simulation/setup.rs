//! The setup phase, which creates the topics before clients and faults start.
//!
//! 1. FindCoordinator makes the node create `__consumer_offsets`, and the other internal topics that the plan needs.
//! 2. IncrementalAlterConfigs makes those topics compact frequently. It also sets `min.insync.replicas=2` if the first
//!    planned topic sets it. The same request configures the share group.
//! 3. The requests that the plan calls for disable ELR, and create ACLs and quotas.
//! 4. CreateTopics creates the planned topics.

use std::sync::Arc;

use ottla_protocol::ErrorCode;
use ottla_protocol::messages::incremental_alter_configs_request::{AlterConfigsResource, AlterableConfig};
use ottla_protocol::messages::update_features_request::FeatureUpdateKey;
use ottla_protocol::messages::{
    CreateTopicsRequest, CreateTopicsResponse, FindCoordinatorRequest, IncrementalAlterConfigsRequest, RequestBody,
    ResponseBody, UpdateFeaturesRequest,
};

use super::{PlannedTopic, ScheduledEvent, Simulation, access, schemas, share_group, tombstones};
use crate::checkers::Anomaly;
use crate::client::Topic;
use crate::history::{SHARE_GROUP, TopicIncarnation};

/// Backoff before FindCoordinator is retried, in µs.
const SETUP_RETRY_US: u64 = 100_000;
/// The config resource types of topics and of groups.
const TOPIC_RESOURCE: i8 = 2;
const GROUP_RESOURCE: i8 = 32;
/// The FindCoordinator lookups, as (key type, key, internal topic that the lookup creates).
const GROUP: (i8, &str, &str) = (0, "group", "__consumer_offsets");
const TRANSACTION: (i8, &str, &str) = (1, "transaction", "__transaction_state");
const SHARE: (i8, &str, &str) = (2, "queue:AAAAAAAAAAAAAAAAAAAAAg:0", "__share_group_state");

impl Simulation {
    pub(super) fn set_up(&mut self) {
        self.find_coordinator(GROUP);
    }

    fn lookups(&self) -> impl Iterator<Item = (i8, &'static str, &'static str)> + use<> {
        [GROUP]
            .into_iter()
            .chain(self.plan.transactions.map(|_| TRANSACTION))
            .chain(self.plan.share_group.map(|_| SHARE))
    }

    fn find_coordinator(&mut self, (key_type, key, _): (i8, &str, &str)) {
        let coordinator_keys = vec![key.to_owned()];
        self.send_setup_request(
            6,
            RequestBody::FindCoordinator(FindCoordinatorRequest { key_type, coordinator_keys, ..Default::default() }),
        );
    }

    pub(super) fn on_setup_response(&mut self, body: &ResponseBody) {
        match body {
            _ if !self.topics.is_empty() || self.plan.is_scripted => {}
            ResponseBody::FindCoordinator(response) => match response.coordinators.first() {
                Some(found) if found.error_code == 0 => {
                    match self.lookups().skip_while(|it| it.1 != found.key).nth(1) {
                        Some(next) => self.find_coordinator(next),
                        None => self.configure_internal_topics(),
                    }
                }
                // Not all nodes have registered yet, or there is no active controller.
                Some(found) if found.error_code == ErrorCode::CoordinatorNotAvailable.code() => {
                    self.queue.push(self.now + SETUP_RETRY_US, ScheduledEvent::SetUp);
                }
                found => self.fail_setup(format!("FindCoordinator failed: {found:?}")),
            },
            ResponseBody::IncrementalAlterConfigs(response)
                if response.responses.iter().all(|resource| resource.error_code == 0) =>
            {
                self.disable_elr()
            }
            ResponseBody::UpdateFeatures(it) if it.error_code == 0 => self.create_acls(),
            ResponseBody::CreateAcls(response) if response.results.iter().all(|result| result.error_code == 0) => {
                self.create_quotas()
            }
            ResponseBody::AlterClientQuotas(response) if response.entries.iter().all(|entry| entry.error_code == 0) => {
                self.create_topics()
            }
            ResponseBody::IncrementalAlterConfigs(_)
            | ResponseBody::UpdateFeatures(_)
            | ResponseBody::CreateAcls(_)
            | ResponseBody::AlterClientQuotas(_) => self.fail_setup(format!("a request failed: {body:?}")),
            ResponseBody::CreateTopics(response) => self.on_topics_created(response),
            _ => {}
        }
    }

    fn configure_internal_topics(&mut self) {
        let mut settings = vec![("segment.ms", "3000"), ("min.cleanable.dirty.ratio", "0.3")];
        let is_strict = |topic: &PlannedTopic| topic.setting("min.insync.replicas").is_some();
        if self.plan.topics.first().is_some_and(is_strict) {
            settings.push(("min.insync.replicas", "2"));
        }

        let setting = |(name, value): (&str, &str)| AlterableConfig {
            name: name.to_owned(),
            value: Some(value.to_owned()),
            ..Default::default()
        };

        let resource = |(.., topic): (i8, &str, &str)| AlterConfigsResource {
            resource_type: TOPIC_RESOURCE,
            resource_name: topic.to_owned(),
            configs: settings.iter().copied().map(setting).collect(),
            ..Default::default()
        };

        let group = self.plan.share_group.map(|planned| AlterConfigsResource {
            resource_type: GROUP_RESOURCE,
            resource_name: SHARE_GROUP.to_owned(),
            configs: share_group::configs(planned, self.plan.bug)
                .iter()
                .map(|(name, it)| setting((name, it)))
                .collect(),
            ..Default::default()
        });

        let resources = self.lookups().map(resource).chain(group).collect();
        let body = IncrementalAlterConfigsRequest { resources, ..Default::default() };
        self.send_setup_request(1, RequestBody::IncrementalAlterConfigs(body));
    }

    fn disable_elr(&mut self) {
        const SAFE_DOWNGRADE: i8 = 2;

        if self.plan.has_elr {
            return self.create_acls();
        }

        let feature = "eligible.leader.replicas.version".to_owned();
        let feature_updates = vec![FeatureUpdateKey { feature, upgrade_type: SAFE_DOWNGRADE, ..Default::default() }];
        self.send_setup_request(2, UpdateFeaturesRequest { feature_updates, ..Default::default() }.into());
    }

    fn create_acls(&mut self) {
        if self.plan.has_acls {
            self.send_setup_request(3, access::initial_acls().into())
        } else {
            self.create_quotas()
        }
    }

    fn create_quotas(&mut self) {
        match self.plan.quota_bytes_per_second {
            Some(rate) => self.send_setup_request(1, access::limit(rate).into()),
            None => self.create_topics(),
        }
    }

    fn create_topics(&mut self) {
        let mut topics: Vec<_> = self.plan.topics.iter().map(PlannedTopic::to_wire).collect();
        self.plan.bug.tamper_with_topics(&mut topics);
        topics.extend(
            self.plan.validates_schemas.then(|| schemas::validated_topic(self.plan.replication_factor()).to_wire()),
        );
        topics.extend(share_group::dead_letter_topic(&self.plan).map(|topic| topic.to_wire()));
        topics.extend(tombstones::topic(&self.plan).map(|topic| topic.to_wire()));
        if self.plan.grows {
            topics.iter_mut().for_each(|topic| topic.replication_factor = -1);
        }

        let body = CreateTopicsRequest { topics, timeout_ms: 30_000, ..Default::default() };
        self.send_setup_request(7, RequestBody::CreateTopics(body));
    }

    pub(super) fn send_setup_request(&mut self, version: i16, body: RequestBody) {
        self.send_to(self.plan.brokers().start, version, body);
    }

    fn fail_setup(&mut self, detail: String) {
        self.anomalies.push(Anomaly { name: "no-topic", detail });
    }

    fn on_topics_created(&mut self, response: &CreateTopicsResponse) {
        for (created, planned) in response.topics.iter().zip(&self.plan.topics) {
            if created.error_code != 0 {
                let detail = format!("topic {} was not created: error {}", created.name, created.error_code);
                return self.fail_setup(detail);
            }

            let id = created.topic_id;
            self.history.incarnations.push(TopicIncarnation {
                topic: Arc::clone(&planned.name),
                id,
                create_requested_at: 0,
                create_confirmed_at: self.now,
                delete_requested_at: None,
                delete_confirmed_at: None,
            });
            self.topics.push(Topic { name: Arc::clone(&planned.name), id, partitions: planned.partitions });
        }

        let end = self.now + self.plan.work_us;
        self.queue.push(end, ScheduledEvent::Drain);
        self.schedule_fault(end);
        self.schedule_joins();
        self.connect_all();

        if self.plan.has_faults && self.plan.has_wrong_clocks {
            self.skew_clocks();
        }

        self.on_probe_timer();
        self.on_tiering_timer();

        if self.plan.share_group.is_some() {
            self.describe_share_group();
        }
    }
}
