//! The action `rebalance`: a temporary member joins a group, and stays until another has given up a partition.
//!
//! The action returns before that, because a test may poll its consumers only afterwards.

use bytes::Bytes;
use ottla_client::admin::{GroupDescription, GroupType};
use ottla_client::{Admin, AdminConfig, ErrorCode, Target};
use ottla_protocol::consumer;
use ottla_protocol::messages::join_group_request::JoinGroupRequestProtocol;
use ottla_protocol::messages::{
    ConsumerGroupDescribeRequest, ConsumerGroupHeartbeatRequest, ConsumerProtocolSubscription, DescribeGroupsRequest,
    HeartbeatRequest, JoinGroupRequest, SyncGroupRequest,
};
use ottla_protocol::wire::Reader;
use tokio::sync::{oneshot, watch};
use tokio::time::sleep;

use super::members::{STABLE, describe};
use super::partitions::POLL_INTERVAL;
use crate::error::{Error, Result};
use crate::own_cluster::OwnCluster;

/// The session and rebalance timeout of the temporary member.
const TIMEOUT_MS: i32 = 30_000;
/// How long its JoinGroup may wait for the other members.
const JOIN_TIMEOUT_MS: &str = "3600000";
/// The assignors whose members revoke all partitions in every rebalance. The last is that of KafkaJS.
const EAGER_ASSIGNORS: [&str; 4] = ["range", "roundrobin", "sticky", "RoundRobinAssigner"];
const COOPERATIVE_ASSIGNOR: &str = "cooperative-sticky";

/// The members that the action `rebalance` has added to groups, and that have not left yet.
#[derive(Debug, Clone, Default)]
pub struct TemporaryMembers {
    /// Each member holds a receiver, and leaves when it is notified.
    dismissal: watch::Sender<()>,
}

/// One temporary member.
struct Member {
    admin: Admin,
    /// Has connections of its own, because a JoinGroup blocks the one that it uses.
    joiner: Admin,
    group_id: String,
    /// The group before this member joined.
    group: GroupDescription,
    id: String,
    /// Receives the outcome of the action. `None` once the member has joined.
    outcome: Option<oneshot::Sender<Result<()>>>,
}

impl TemporaryMembers {
    /// Makes all of them leave, and waits until they have.
    pub(super) async fn dismiss(&self) {
        self.dismissal.send_replace(());
        self.dismissal.closed().await;
    }

    /// Adds a member to a group. Fails unless that makes another member give up a partition.
    pub(super) async fn add(&self, cluster: OwnCluster<'_>, admin: &Admin, id: &str) -> Result<()> {
        let group = describe(admin, id).await?;
        check(id, &group, cluster.client_id)?;

        let timeouts = ["request.timeout.ms", "default.api.timeout.ms"].map(|key| (key, JOIN_TIMEOUT_MS));
        let joiner = cluster.builder::<AdminConfig>().set_all(timeouts).connect().await?;
        let (sender, outcome) = oneshot::channel();
        let member = Member {
            admin: admin.clone(),
            joiner,
            group_id: id.to_owned(),
            group,
            id: format!("{}-{}", cluster.client_id, ottla_operations::now_ms()),
            outcome: Some(sender),
        };

        tokio::spawn(member.run(self.dismissal.subscribe()));
        outcome.await.unwrap_or_else(|_| Err(Error::usage("a reset has cancelled the rebalance")))
    }
}

fn check(id: &str, group: &GroupDescription, own_client_id: &str) -> Result<()> {
    let is_predictable = match group.group_type {
        GroupType::Classic => is_eager(group) || group.assignor == COOPERATIVE_ASSIGNOR,
        GroupType::Consumer => true,
        GroupType::Share | GroupType::Streams => {
            return Err(Error::usage(format!("{id} is a {} group; use evict_member", group.group_type.name())));
        }
    };

    if group.state != STABLE || group.members.iter().any(|it| it.client_id == own_client_id) {
        return Err(Error::usage(format!("the group {id} is empty or rebalancing; wait until it has its partitions")));
    }
    if !is_predictable {
        let assignor = &group.assignor;
        return Err(Error::usage(format!("the assignor {assignor} of {id} may revoke nothing; use evict_member")));
    }

    let needed = if is_eager(group) { 1 } else { 2 };
    if group.members.iter().flat_map(|it| &it.assignment).all(|partitions| partitions.len() < needed) {
        return Err(nothing_to_revoke(id));
    }

    Ok(())
}

fn is_eager(group: &GroupDescription) -> bool {
    group.group_type == GroupType::Classic && EAGER_ASSIGNORS.contains(&&*group.assignor)
}

fn nothing_to_revoke(id: &str) -> Error {
    Error::usage(format!("no member of {id} has a partition to spare for a new one; use evict_member"))
}

impl Member {
    async fn run(mut self, mut dismissal: watch::Receiver<()>) {
        let stay = async {
            if self.group.group_type == GroupType::Classic {
                self.run_classic().await
            } else {
                self.run_consumer().await
            }
        };

        let result = tokio::select! {
            result = Box::pin(stay) => result,
            _ = dismissal.changed() => Ok(()),
        };

        // The coordinator may have moved. If this fails, the member's session expires.
        if let Ok(group) = describe(&self.admin, &self.group_id).await {
            drop(self.admin.remove_group_member(&self.group_id, &group, &self.id).await);
        }

        match (result, self.outcome) {
            (Ok(()), _) => {}
            (Err(error), Some(outcome)) => drop(outcome.send(Err(error))),
            (Err(error), None) => {
                tracing::warn!("The rebalance of {} may have revoked nothing: {error}", self.group_id)
            }
        }
    }

    fn report_joined(&mut self) {
        if let Some(outcome) = self.outcome.take() {
            drop(outcome.send(Ok(())));
        }
    }

    const fn coordinator(&self) -> Target {
        Target::Broker(self.group.coordinator)
    }

    fn topics(&self) -> Vec<String> {
        let assigned = self.group.members.iter().flat_map(|it| it.assignment.iter().flatten()).cloned();
        ottla_operations::by_topic(assigned).keys().map(ToString::to_string).collect()
    }

    /// Stays until the coordinator hands this member a partition, which another member has revoked (KIP-848).
    async fn run_consumer(&mut self) -> Result<()> {
        let mut heartbeat = ConsumerGroupHeartbeatRequest {
            group_id: self.group_id.clone(),
            member_id: self.id.clone(),
            rebalance_timeout_ms: TIMEOUT_MS,
            subscribed_topic_names: Some(self.topics()),
            topic_partitions: Some(Vec::new()),
            ..Default::default()
        };

        loop {
            let response = self.admin.call(self.coordinator(), heartbeat.clone()).await?;
            ottla_client::Error::check(response.error_code, response.error_message.as_deref())?;
            heartbeat.member_epoch = response.member_epoch;

            let request = ConsumerGroupDescribeRequest { group_ids: vec![self.group_id.clone()], ..Default::default() };
            let group = self.admin.call(self.coordinator(), request).await?.groups.pop().unwrap_or_default();
            ottla_client::Error::check(group.error_code, group.error_message.as_deref())?;

            let own = group.members.into_iter().find(|it| it.member_id == self.id).unwrap_or_default();
            if !own.target_assignment.topic_partitions.is_empty() {
                self.report_joined();
            } else if group.assignment_epoch == group.group_epoch {
                return Err(nothing_to_revoke(&self.group_id));
            }

            if !own.assignment.topic_partitions.is_empty() {
                return Ok(());
            }

            sleep(POLL_INTERVAL).await;
        }
    }

    /// Eager members revoke before they join again. Cooperative ones revoke after they have received an assignment
    /// that leaves room for this member, and then start a second rebalance (KIP-429).
    async fn run_classic(&mut self) -> Result<()> {
        let coordinator = self.coordinator();
        let joiner = self.joiner.clone();
        let mut join = self.join_request().await?;
        let first = joiner.call(coordinator, join.clone()).await?;
        if first.error_code != ErrorCode::MemberIdRequired.code() {
            ottla_client::Error::check(first.error_code, None)?;
        }

        self.id = first.member_id;
        join.member_id.clone_from(&self.id);

        loop {
            let mut joining = Box::pin(joiner.call(coordinator, join.clone()));
            let joined = tokio::select! {
                joined = &mut joining => joined?,
                listed = self.wait_until_listed() => {
                    listed?;
                    self.report_joined();
                    if is_eager(&self.group) {
                        return Ok(());
                    }
                    joining.await?
                }
            };

            ottla_client::Error::check(joined.error_code, None)?;
            self.report_joined();

            // This member leads only if the previous leader has left.
            if is_eager(&self.group) || joined.leader == self.id {
                return Ok(());
            }

            let sync = SyncGroupRequest {
                group_id: self.group_id.clone(),
                generation_id: joined.generation_id,
                member_id: self.id.clone(),
                protocol_type: joined.protocol_type,
                protocol_name: joined.protocol_name,
                ..Default::default()
            };

            let error_code = joiner.call(coordinator, sync).await?.error_code;
            if error_code != ErrorCode::RebalanceInProgress.code() {
                ottla_client::Error::check(error_code, None)?;
                return self.wait_for_revocation(joined.generation_id).await;
            }
        }
    }

    async fn join_request(&self) -> Result<JoinGroupRequest> {
        let request = DescribeGroupsRequest { groups: vec![self.group_id.clone()], ..Default::default() };
        let group = self.admin.call(self.coordinator(), request).await?.groups.pop().unwrap_or_default();
        let mut metadata = group.members.first().map(|it| it.member_metadata.clone()).unwrap_or_default();

        // A copy of another member's subscription suits any assignor, but would claim that member's partitions.
        if !is_eager(&self.group) {
            metadata = new_subscription(self.topics(), metadata)
                .ok_or_else(|| Error::usage("the subscription of a member has an unknown format"))?;
        }

        Ok(JoinGroupRequest {
            group_id: self.group_id.clone(),
            session_timeout_ms: TIMEOUT_MS,
            rebalance_timeout_ms: TIMEOUT_MS,
            protocol_type: group.protocol_type,
            protocols: vec![JoinGroupRequestProtocol { name: group.protocol_data, metadata, ..Default::default() }],
            ..Default::default()
        })
    }

    async fn wait_until_listed(&self) -> Result<()> {
        while !describe(&self.admin, &self.group_id).await?.members.iter().any(|it| it.id == self.id) {
            sleep(POLL_INTERVAL).await;
        }
        Ok(())
    }

    async fn wait_for_revocation(&self, generation_id: i32) -> Result<()> {
        let count = |group: &GroupDescription| group.members.iter().flat_map(|it| &it.assignment).flatten().count();
        let group = describe(&self.admin, &self.group_id).await?;

        // If no partition is on its way to this member, no second rebalance follows.
        if group.state != STABLE || count(&group) >= count(&self.group) {
            return Ok(());
        }

        let group_id = self.group_id.clone();
        let heartbeat = HeartbeatRequest { group_id, generation_id, member_id: self.id.clone(), ..Default::default() };
        while self.admin.call(self.coordinator(), heartbeat.clone()).await?.error_code == 0 {
            sleep(POLL_INTERVAL).await;
        }

        Ok(())
    }
}

/// Encodes the subscription of a member without partitions, in the same version as `other`.
fn new_subscription(topics: Vec<String>, other: Bytes) -> Option<Bytes> {
    let version = Reader::new(other).i16().ok()?;
    consumer::encode(&ConsumerProtocolSubscription { topics, ..Default::default() }, version).ok()
}
