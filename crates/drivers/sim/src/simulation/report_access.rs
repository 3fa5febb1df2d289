//! The intruder requests Ottla's own reports, as a user without permissions or with DESCRIBE on one type of resource.
//!
//! - `unauthorized`: no report is served without its permission.
//! - `leaked-report`: no report has anything that its reader may not see. The check searches the JSON, so it also finds
//!   a name in a field that the redaction does not know.

use ottla_access::acl::ResourceType;
use ottla_extension::report::ReportKind;
use ottla_protocol::ErrorCode;
use ottla_protocol::messages::{DescribeClusterRequest, ResponseBody};
use serde_json::Value;

use super::access::{INTRUDER, TOPIC_PREFIX, observer_of};
use super::machine::{ADMIN, CONFIG_EVENT, OTHER_USER, PROBLEM_CAUSE, host};
use super::probes::{Purpose, ReportProbe};
use super::{Anomaly, Simulation};
use crate::history::SHARE_GROUP;

const READERS: [Option<ResourceType>; 4] =
    [None, Some(ResourceType::Topic), Some(ResourceType::Group), Some(ResourceType::Cluster)];

impl Simulation {
    /// Requests a random report as a random reader.
    pub(super) fn request_report(&mut self) {
        let Some(at) = self.pick_reachable() else { return };
        if !self.has_learned_acls(at) {
            return;
        }

        let kind = *self.probe_random.pick(ReportKind::ALL);
        let probe = ReportProbe { kind, describes: *self.probe_random.pick(&READERS) };
        let mut request = DescribeClusterRequest::default();
        request.unknown_tagged_fields.push(kind.tag(), argument(kind).into());
        self.probe(at, &probe.user(), Purpose::Report(probe), 0, &request.into());
    }

    /// Returns whether a node has ever had the ACLs, which it must not lose again. Until then, the cluster is open to
    /// everyone as far as that node knows. The planned topics follow the ACLs in the metadata log.
    fn has_learned_acls(&mut self, at: usize) -> bool {
        if let Some(node) = self.machines[at].node()
            && node.image().topics.iter().any(|topic| topic.name.starts_with(TOPIC_PREFIX))
        {
            self.probes.machines_with_acls.insert(at);
        }
        self.probes.machines_with_acls.contains(&at)
    }

    pub(super) fn check_report(&mut self, at: usize, probe: ReportProbe, body: &ResponseBody) {
        let ResponseBody::DescribeCluster(response) = body else { unreachable!("a report is in DescribeCluster") };
        let served = format!("{} served the report {:?} to {} at {} us", host(at), probe.kind, probe.user(), self.now);

        let json = match probe.kind.read_json(response) {
            Ok(json) => json,
            Err(ErrorCode::ClusterAuthorizationFailed | ErrorCode::GroupAuthorizationFailed)
                if !probe.is_permitted() =>
            {
                return;
            }
            Err(ErrorCode::NotCoordinator) if probe.is_permitted() => return,
            Err(error) => {
                let detail = format!("{served}, with the error {}", error.name());
                return self.anomalies.push(Anomaly { name: "wrong-response", detail });
            }
        };
        if !probe.is_permitted() {
            return self.anomalies.push(Anomaly { name: "unauthorized", detail: served });
        }

        let text = searchable_text(json);
        if let Some(secret) = probe.secrets().into_iter().find(|secret| text.contains(secret)) {
            self.anomalies.push(Anomaly { name: "leaked-report", detail: format!("{served}, with `{secret}` in it") });
        }
    }
}

impl ReportProbe {
    fn user(self) -> String {
        self.describes.map_or_else(|| INTRUDER.to_owned(), observer_of)
    }

    fn may_describe(self, resource_type: ResourceType) -> bool {
        self.describes == Some(resource_type)
    }

    /// Repeats the engine's rules on purpose, so that a mistake there shows.
    fn is_permitted(self) -> bool {
        match self.kind {
            ReportKind::Denials | ReportKind::Traffic | ReportKind::Backup | ReportKind::Events => {
                self.may_describe(ResourceType::Cluster)
            }
            ReportKind::Rebalances => self.may_describe(ResourceType::Group),
            ReportKind::StoreEvents => false,
            ReportKind::Problems
            | ReportKind::SharePartitions
            | ReportKind::TieredSizes
            | ReportKind::Clients
            | ReportKind::Caller => true,
        }
    }

    /// Returns the texts that the report must not contain.
    fn secrets(self) -> Vec<String> {
        let is_operator = self.may_describe(ResourceType::Cluster);
        // An operator sees all that is wrong with the cluster.
        if is_operator && matches!(self.kind, ReportKind::Denials | ReportKind::Problems) {
            return Vec::new();
        }

        let mut secrets = vec![CONFIG_EVENT.to_owned()];
        if !is_operator {
            secrets.extend([PROBLEM_CAUSE.to_owned(), OTHER_USER.to_owned(), format!("User:{ADMIN}")]);
        }
        if !self.may_describe(ResourceType::Topic) {
            secrets.push(TOPIC_PREFIX.to_owned());
        }
        if !self.may_describe(ResourceType::Group) {
            // The open dead-letter topic has the group's id in its name, so match the id as a value or as a subject.
            secrets.extend([format!("\"{SHARE_GROUP}\""), format!("group:{SHARE_GROUP}")]);
        }
        secrets
    }
}

const fn argument(kind: ReportKind) -> &'static str {
    match kind {
        ReportKind::Rebalances => SHARE_GROUP,
        ReportKind::Clients | ReportKind::Events => "{}",
        ReportKind::Denials
        | ReportKind::Problems
        | ReportKind::Traffic
        | ReportKind::SharePartitions
        | ReportKind::TieredSizes
        | ReportKind::Backup
        | ReportKind::StoreEvents
        | ReportKind::Caller => "",
    }
}

/// Returns a report's JSON without the backup's obstacles. Those are problems, which its readers may all see.
fn searchable_text(json: &[u8]) -> String {
    let mut entries: Vec<Value> = serde_json::from_slice(json).expect("a node encodes a report as a JSON array");
    for entry in entries.iter_mut().filter_map(Value::as_object_mut) {
        entry.remove("obstacles");
    }
    Value::from(entries).to_string()
}
