//! The facts for a node's reports.
//!
//! A simulated driver keeps no clients, events or denials, and a node rarely has a problem or a tiered partition. So
//! this source adds entries about every topic and about a group, to give the redaction something to remove.

use std::sync::Arc;

use ottla_access::acl::{Acls, Authorizer};
use ottla_engine::Mono;
use ottla_engine::effect::Denial;
use ottla_engine::group::GroupReport;
use ottla_engine::node::{Node, RemoteStatus, TieredPartition};
use ottla_engine::share::SharePartitionStatus;
use ottla_extension::access::DeniedAction;
use ottla_extension::clients::{self, Client, ClientError, ConsumedTopic, FailedLogin, ProducedTopic, Subscription};
use ottla_extension::event::{self, Id, Part, Record, RecordKey, names};
use ottla_extension::problem::{NodeProblem, ReplicaProblem, ShareProblem};
use ottla_extension::traffic::ThroughputSample;
use ottla_protocol::ids::{PartitionId, PartitionName, Timestamp, TopicId};
use ottla_runtime::reports::ReportSource;
use ottla_storage_api::remote::{Completeness, RestorableTopic};

use crate::history::SHARE_GROUP;

/// The cause of each added problem.
pub(crate) const PROBLEM_CAUSE: &str = "/private/path";
/// The kind of the added events that need DESCRIBE_CONFIGS.
pub(crate) const CONFIG_EVENT: &str = names::CONFIG_CHANGED;
/// The principal of the added client that is not the reader's own.
pub(crate) const OTHER_USER: &str = "User:other";

pub(super) struct Facts<'a> {
    pub(super) node: &'a Node,
    pub(super) authorizer: Option<&'a Authorizer>,
    pub(super) is_ready: bool,
    pub(super) now: Mono,
    /// The reader's principal, which gets a client of its own.
    pub(super) reader: &'a str,
}

impl Facts<'_> {
    /// Returns the first partition of each topic.
    fn partitions(&self) -> impl Iterator<Item = PartitionName> {
        let topics = self.node.image().topics.iter();
        topics.map(|topic| PartitionName { topic: Arc::clone(&topic.name), partition: PartitionId::new(0) })
    }

    /// Returns a client that uses every topic, and the group.
    fn client(&self, user: &str) -> Client {
        let mut client = Client { user: user.to_owned(), groups: [SHARE_GROUP.to_owned()].into(), ..Client::default() };
        for name in self.partitions() {
            let topic = name.topic.to_string();
            client.produces.push(ProducedTopic { topic: topic.clone(), ..ProducedTopic::default() });
            client.consumes.push(ConsumedTopic { topic: topic.clone(), ..ConsumedTopic::default() });
            client.missing_subscriptions.push(Subscription {
                group: SHARE_GROUP.to_owned(),
                topic: topic.clone(),
                last_seen_ms: 0,
            });

            client.errors.push(ClientError {
                error: "CORRUPT_MESSAGE".to_owned(),
                api: "Produce".to_owned(),
                topic: Some(topic),
                group: Some(SHARE_GROUP.to_owned()),
                ..ClientError::default()
            });
        }

        client
    }
}

impl ReportSource for Facts<'_> {
    fn authorizer(&self) -> Option<&Authorizer> {
        self.authorizer
    }

    fn acls(&self) -> Option<Arc<Acls>> {
        self.is_ready.then(|| Arc::clone(self.node.image().security.acls()))
    }

    fn audit(&self, _denial: &Denial) {}

    fn group(&self, id: &str) -> Option<GroupReport> {
        self.node.group(id)
    }

    fn share_partitions(&self) -> Vec<SharePartitionStatus> {
        self.node.share_partitions(self.now)
    }

    fn remote_storage(&self) -> RemoteStatus {
        let mut status = self.node.remote_storage();
        status.partitions.extend(self.partitions().map(|name| TieredPartition {
            name,
            segments: 1,
            size_bytes: 1,
            local_only_bytes: 0,
            lag_segments: 0,
            lag_bytes: 0,
            expired_segments: 0,
        }));

        if let Some(backup) = &mut status.backup {
            let added = self.partitions().map(|name| RestorableTopic {
                id: TopicId::from_u128(1),
                name: name.topic,
                deleted_at: Timestamp::new(0),
                partitions: 1,
                offsets: 0,
                size_bytes: 0,
                completeness: Completeness::Complete,
            });
            backup.deleted_topics = backup.deleted_topics.iter().cloned().chain(added).collect();
        }
        status
    }

    fn problems(&self) -> Vec<NodeProblem> {
        let mut problems = Vec::from_iter(self.node.problems().chain(self.node.mirrors(self.now)));
        problems.push(NodeProblem::LogDirFull(PROBLEM_CAUSE.into()));

        for name in self.partitions() {
            let replica =
                ReplicaProblem { name: name.clone(), is_leader: false, reason: PROBLEM_CAUSE.into(), awaited: None };
            problems.push(NodeProblem::ReplicaOffline(replica));

            let share = ShareProblem {
                group: SHARE_GROUP.into(),
                name,
                reason: PROBLEM_CAUSE.into(),
                missing_topic: None,
                awaited: None,
            };
            problems.push(NodeProblem::DeadLettersFailing(share));
        }

        problems
    }

    fn denials(&self) -> Vec<DeniedAction> {
        Vec::new()
    }

    fn traffic(&self) -> Vec<ThroughputSample> {
        Vec::new()
    }

    fn clients(&self) -> Option<clients::Report> {
        let clients = vec![self.client(self.reader), self.client(OTHER_USER)];
        let failed_logins = vec![FailedLogin { user: Some(OTHER_USER.to_owned()), ..FailedLogin::default() }];
        Some(clients::Report { clients, failed_logins, ..clients::Report::default() })
    }

    fn keeps_events(&self) -> bool {
        true
    }

    fn events(&self, _query: &event::Query) -> Vec<Record> {
        let event = |kind, subject| Record::new(RecordKey::default(), kind, subject);

        let mut events =
            vec![event(CONFIG_EVENT, Id::Cluster), event(names::GROUP_DELETED, Id::Group(SHARE_GROUP.into()))];
        for PartitionName { topic, .. } in self.partitions() {
            events.push(event(names::LEADER_ELECTED, Id::Partition(Part::of(&topic, 0))));
            events.push(event(names::BALANCER_MOVING, Id::Cluster).with("topic", &*topic));
            events.push(event(names::TOPIC_CREATED, Id::Topic(topic)));
        }
        events
    }

    fn store_event(&self, _event: &Record) {}
}
