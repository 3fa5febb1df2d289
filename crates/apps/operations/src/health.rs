//! Collects the facts about a cluster, for `ottla-health` to judge.

use futures_util::future::{join, join_all, join4};
use ottla_client::admin::Metadata;
use ottla_client::{Admin, Error, ErrorCode, NodeId, Result};
use ottla_extension::problem::NodeProblem;
use ottla_health::snapshot::{Broker, Healing, Liveness, OutpacedMove, Quorum, Snapshot};
use ottla_health::{Kind, Outage, Problem, rules};

use crate::brokers::{self, BrokerCondition, BrokerSummary};
use crate::healing::Recommendation;
use crate::reassign::{BalancerMode, Move, MoveStatus, read_moves};
use crate::topics::min_insync_replicas;
use crate::{DETAIL_TIMEOUT, Listing, activity, broker_settings, problems};

/// What the user may read. A page that polls skips the other requests, which would fill the audit log with denials.
#[derive(Clone, Copy)]
pub struct Reader<'a> {
    /// The client for requests to brokers.
    pub admin: &'a Admin,
    /// The [client for the controller](crate::responsive::forwarder). `None` without DESCRIBE on the cluster; a replica
    /// that a reassignment is adding then counts as out of sync.
    pub forwarder: Option<&'a Admin>,
    /// Returns whether the user has DESCRIBE_CONFIGS on a topic.
    pub may_describe_configs: &'a (dyn Fn(&str) -> bool + Sync),
}

/// Returns the problems of the nodes, the storage, the partitions, the backup and the applications. A warning names
/// each fact that the cluster has, but that could not be read.
///
/// # Errors
/// Fails if no broker returns the metadata.
pub async fn check(admin: &Admin, forwarder: &Admin) -> Result<Listing<Problem>> {
    let metadata = admin.metadata_with_hidden_topics().await?;
    let brokers = brokers::survey(admin, &metadata, Some(&[])).await;
    let reader = Reader { admin, forwarder: Some(forwarder), may_describe_configs: &|_| true };
    let (problems, _) = check_with(reader, &metadata, &brokers).await;
    Ok(problems)
}

/// Like [`check`], for a caller that has just read the metadata of all topics and listed the brokers. Also returns
/// what that metadata does not reflect.
pub async fn check_with(
    reader: Reader<'_>,
    metadata: &Metadata,
    brokers: &Listing<BrokerSummary>,
) -> (Listing<Problem>, Outage) {
    let admin = &reader.admin.limited_to(DETAIL_TIMEOUT);
    let facts = Box::pin(Facts::of_brokers(Reader { admin, ..reader }, metadata, brokers));
    let (mut facts, applications) = join(facts, activity::failing_clients(admin, &responding(brokers))).await;

    facts.has_failing_logins = applications.items.iter().any(|problem| problem.kind == Kind::FailedLogins);
    match reader.forwarder {
        Some(forwarder) => Box::pin(facts.add_from_controller(admin, forwarder, metadata)).await,
        None => facts.go_without_controller(),
    }

    let items = [rules::of_cluster(&facts.snapshot), applications.items].concat();
    let outage = Outage::of(&facts.snapshot);
    (Listing { items, warnings: [facts.warnings, applications.warnings].concat() }, outage)
}

fn responding(brokers: &Listing<BrokerSummary>) -> Vec<NodeId> {
    let up = brokers.items.iter().filter(|broker| broker.state.responds());
    up.map(|broker| NodeId::new(broker.id)).collect()
}

struct Facts {
    snapshot: Snapshot,
    warnings: Vec<String>,
    has_failing_logins: bool,
}

impl Facts {
    /// Reads what needs no controller.
    async fn of_brokers(reader: Reader<'_>, metadata: &Metadata, brokers: &Listing<BrokerSummary>) -> Self {
        let Reader { admin, forwarder, may_describe_configs } = reader;
        let responding = responding(brokers);
        let compared = if forwarder.is_some() { &responding[..] } else { &[] };
        // With a single broker, `min.insync.replicas` has no effect.
        let topics = if brokers.items.len() > 1 { &metadata.topics[..] } else { &[] };
        let (readable, hidden): (Vec<_>, Vec<_>) =
            topics.iter().map(|topic| &*topic.name).partition(|topic| may_describe_configs(topic));

        let (snapshot, fenced_reports, min_isr, settings) = join4(
            problems::read(admin, metadata, &responding),
            join_all(brokers.items.iter().map(|broker| report_if_fenced(admin, metadata, broker))),
            min_insync_replicas(admin, readable.into_iter()),
            broker_settings::differences(admin, compared),
        )
        .await;

        let warnings = [brokers.warnings.clone(), settings.warnings].concat();
        let mut facts = Self { snapshot, warnings, has_failing_logins: false };
        facts.snapshot.setting_differences = settings.items;
        for (broker, fenced_report) in brokers.items.iter().zip(fenced_reports) {
            facts.add_broker(broker, fenced_report);
        }

        for partition in &mut facts.snapshot.partitions {
            partition.min_isr = min_isr.get(&*partition.name.topic).and_then(|value| value.as_ref().ok().copied());
        }
        if let Some(error) = min_isr.values().find_map(|value| value.as_ref().err()) {
            facts.warn("min.insync.replicas", error);
        } else if !hidden.is_empty() {
            facts.warnings.push("min.insync.replicas needs DESCRIBE_CONFIGS on each topic".to_owned());
        }
        facts
    }

    fn add_broker(&mut self, broker: &BrokerSummary, fenced_report: Option<Vec<NodeProblem>>) {
        let node = NodeId::new(broker.id);
        let liveness = match broker.state {
            BrokerCondition::Up | BrokerCondition::Suspect | BrokerCondition::Full | BrokerCondition::Stalled => {
                Liveness::Up
            }
            BrokerCondition::Unreachable => Liveness::Unresponsive,
            BrokerCondition::Down if fenced_report.is_some() => Liveness::Fenced,
            BrokerCondition::Down => Liveness::Down,
        };

        self.snapshot.brokers.insert(node, Broker { liveness, log_dirs: broker.log_dirs.clone() });
        self.snapshot.reports.extend(fenced_report.into_iter().flatten().map(|problem| (node, problem)));
    }

    /// Returns whether a timeout may say nothing about the quorum. Brokers delay a user's logins after failed ones from
    /// the same address, and the client for the controller logs in by itself.
    fn may_wait_for_login(&self) -> bool {
        let misses_controller = self.snapshot.reports.iter().any(|(_, report)| *report == NodeProblem::NoController);
        self.has_failing_logins && !misses_controller
    }

    async fn add_from_controller(&mut self, admin: &Admin, forwarder: &Admin, metadata: &Metadata) {
        let (quorum, moves) = join(forwarder.describe_quorum(), read_moves(forwarder)).await;
        match &quorum {
            Ok(quorum) => {
                self.snapshot.quorum = Quorum::Active(problems::voters(quorum));
                let waiting = quorum.observers.iter().filter(|observer| observer.is_waiting_to_vote);
                self.snapshot.waiting_voters = waiting.map(|observer| observer.id).collect();
            }
            Err(error) if error.is_retriable() && !self.may_wait_for_login() => {
                self.snapshot.quorum = Quorum::Leaderless
            }
            Err(error) => self.warn("the quorum", error),
        }
        if let (Ok(_), Err(error)) = (&quorum, &moves) {
            self.warn("the reassignments", error);
        }

        let (reassignments, balancer) = moves.unwrap_or_default();
        for partition in &mut self.snapshot.partitions {
            if let Some(reassignment) = reassignments.get(&partition.name) {
                partition.is_moving = true;
                partition.adding.clone_from(&reassignment.adding);
            }
        }

        self.add_outpaced_moves(admin, Move::of_reassignments(&reassignments, balancer.as_ref())).await;

        let Some(status) = balancer else { return };
        self.snapshot.statuses = self.snapshot.brokers.keys().map(|node| (*node, status.broker(node.get()))).collect();
        self.snapshot.maintenance = status.maintenance.iter().copied().map(NodeId::new).collect();
        self.snapshot.removals = status.decommissioning.iter().copied().map(NodeId::new).collect();
        self.snapshot.has_old_defaults = status.has_old_defaults && status.pause.is_none();
        self.snapshot.is_growing = status.is_growing && status.pause.is_none();
        if status.mode != BalancerMode::Off && self.snapshot.brokers.len() > 1 {
            let plan = Recommendation::plan(admin, metadata, &reassignments, status).await;
            self.snapshot.healing = Healing {
                is_automatic: plan.mode == BalancerMode::On,
                changes: plan.summary(),
                obstacles: plan.obstacles,
                blocked_brokers: plan.blocked_brokers.into_iter().map(NodeId::new).collect(),
                pause: plan.pause,
                awaited_brokers: plan.awaited_brokers.into_iter().map(NodeId::new).collect(),
            };
        }
    }

    async fn add_outpaced_moves(&mut self, admin: &Admin, moves: Vec<Move>) {
        for status in MoveStatus::read(admin, moves).await.into_iter().filter(MoveStatus::is_outpaced) {
            self.snapshot.outpaced_moves.push(OutpacedMove {
                partition: status.running.topic_partition(),
                needed_bytes_per_second: status.needed_bytes_per_second,
                has_balancer_throttle: status.has_balancer_throttle,
            });
        }
    }

    fn go_without_controller(&mut self) {
        self.warnings.push("disks, the quorum and reassignments need DESCRIBE on the cluster".to_owned());

        // A running broker's replica that is out of sync may be one that a move is adding, which no write needs.
        let Snapshot { brokers, partitions, .. } = &mut self.snapshot;
        let is_up = |node: &&NodeId| brokers.get(node).is_some_and(|broker| broker.liveness == Liveness::Up);
        for partition in partitions {
            let mut missing = partition.replicas.iter().filter(|node| !partition.isr.contains(node)).peekable();
            if missing.peek().is_some() && missing.all(|node| is_up(&node)) {
                partition.min_isr = None;
            }
        }
    }

    /// A cluster that does not support a request lacks the feature too, so nothing is missing.
    fn warn(&mut self, fact: &str, error: &Error) {
        if error.code() != Some(ErrorCode::UnsupportedVersion) {
            self.warnings.push(format!("cannot check {fact}: {error}"));
        }
    }
}

/// Returns the report of a broker that is fenced, but still running.
async fn report_if_fenced(admin: &Admin, metadata: &Metadata, broker: &BrokerSummary) -> Option<Vec<NodeProblem>> {
    if broker.state != BrokerCondition::Down {
        return None;
    }
    let cluster_id = metadata.cluster_id.as_deref()?;
    problems::read_fenced(admin, cluster_id, NodeId::new(broker.id), broker.address.as_deref()?).await
}
