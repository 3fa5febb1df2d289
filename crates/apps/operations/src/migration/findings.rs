//! What blocks a takeover, and what would behave differently afterwards.

use std::fmt::Display;
use std::path::Path;

use ottla_client::admin::{ConfigEntry, ConfigSource};
use ottla_collections::{OrdMap, OrdSet};
use ottla_config::{broker, topic};
use ottla_health::{Kind, Subject};
use serde::Serialize;

use super::snapshot::{Snapshot, Topic, is_ottla, value};

/// What an Ottla node supports. Only the program that contains the node can tell.
pub trait NodeSupport {
    /// Checks a `metadata.version` level.
    ///
    /// # Errors
    /// What the operator must do first.
    fn metadata_version(&self, level: i16) -> Result<(), String>;
    /// Checks a broker property that is set. `value` is `None` if the broker hides it.
    fn broker_property(&self, name: &str, value: Option<&str>) -> Option<Objection>;
    /// Returns Ottla's default for a broker property, if it has an effect and differs from `default`.
    fn other_default(&self, name: &str, default: &str) -> Option<&str>;
    /// Checks a config that is set for a topic.
    fn topic_config(&self, name: &str, value: &str) -> Option<Objection>;
    /// Checks a whole properties file, as a starting node would.
    fn properties_file(&self, path: &Path) -> Vec<Objection>;
}

/// The reason why a setting does not work with Ottla as it does with Apache Kafka.
pub type Objection = (Severity, String);

/// How a finding affects a takeover.
#[derive(Debug, Clone, Copy, PartialEq, Eq, PartialOrd, Ord, Serialize)]
#[serde(rename_all = "snake_case")]
pub enum Severity {
    /// A node would not start, an application would stop working, or the cluster is not fit for a rolling restart.
    Blocker,
    /// The takeover works, but something changes.
    Difference,
}

/// One problem, and everything that has it.
#[derive(Debug, Clone, PartialEq, Eq, Serialize)]
pub struct Finding {
    /// How the problem affects a takeover.
    pub severity: Severity,
    /// What was checked, such as `topics` or `broker_configs`.
    pub check: &'static str,
    /// What is wrong, and what to do.
    pub problem: String,
    /// The brokers, topics or partitions that have the problem. Empty if it concerns the whole cluster.
    pub subjects: Vec<String>,
}

#[derive(Default)]
struct Findings(OrdMap<(Severity, &'static str, String), OrdSet<String>>);

pub(super) fn find(snapshot: &Snapshot, support: &dyn NodeSupport, properties: Option<&Path>) -> Vec<Finding> {
    let mut found = Findings::default();
    if let Err(problem) = check_version(snapshot, support) {
        found.add_for_cluster("version", (Severity::Blocker, problem));
    }

    for problem in &snapshot.unread {
        found.add_for_cluster("incomplete", (Severity::Blocker, problem.clone()));
    }

    found.check_health(snapshot);
    for (id, configs) in snapshot.brokers.iter().filter(|(_, configs)| !is_ottla(configs)) {
        found.check_broker(&format!("broker {id}"), configs, support);
    }

    snapshot.topics.iter().for_each(|topic| found.check_topic(topic, support));
    if let Some(path) = properties {
        support.properties_file(path).into_iter().for_each(|it| found.add_for_cluster("properties_file", it));
    }

    let finding = |((severity, check, problem), subjects)| Finding {
        severity,
        check,
        problem,
        subjects: Vec::from_iter(subjects),
    };
    found.0.into_iter().map(finding).collect()
}

/// Checks that Ottla can be a member of the cluster at all.
pub(super) fn check_version(snapshot: &Snapshot, support: &dyn NodeSupport) -> Result<(), String> {
    match snapshot.features.get("metadata.version") {
        Some(level) => support.metadata_version(*level),
        None => Err("the cluster has no metadata.version, so it is not Apache Kafka with KRaft".into()),
    }
}

impl Findings {
    fn add(&mut self, check: &'static str, (severity, problem): Objection, subject: impl Display) {
        self.0.entry((severity, check, problem)).or_default().insert(subject.to_string());
    }

    fn add_for_cluster(&mut self, check: &'static str, (severity, problem): Objection) {
        self.0.entry((severity, check, problem)).or_default();
    }

    fn check_health(&mut self, snapshot: &Snapshot) {
        for problem in &snapshot.health {
            if problem.is_cluster_failure() || problem.kind == Kind::Reassignments {
                let subjects = problem.subjects.iter().filter(|subject| **subject != Subject::Cluster);
                let finding = self.0.entry((Severity::Blocker, "health", problem.to_string())).or_default();
                finding.extend(subjects.map(Subject::to_string));
            }
        }

        if snapshot.quorum.as_ref().is_some_and(|quorum| quorum.voters.len() < 3) {
            let problem = "the quorum has fewer than three voters, so no leader can be elected while one restarts";
            self.add_for_cluster("availability", (Severity::Difference, problem.into()));
        }
    }

    fn check_broker(&mut self, broker: &str, configs: &[ConfigEntry], support: &dyn NodeSupport) {
        for ConfigEntry { name, value, source, .. } in configs {
            let objection = match (source, value.as_deref()) {
                (ConfigSource::Default, None) => None,
                (ConfigSource::Default, Some(default)) => support.other_default(name, default).map(|other| {
                    (Severity::Difference, format!("the default of {name} is {other} instead of {default}"))
                }),
                (_, value) => support.broker_property(name, value),
            };
            objection.into_iter().for_each(|it| self.add("broker_configs", it, broker));
        }

        for listener in kerberos_listeners(configs) {
            let problem = format!(
                "the listener {listener} accepts Kerberos (GSSAPI), which Ottla does not implement. Move its clients \
                 to SCRAM, OAUTHBEARER or certificates, and remove GSSAPI from sasl.enabled.mechanisms"
            );
            self.add("broker_configs", (Severity::Blocker, problem), broker);
        }
    }

    fn check_topic(&mut self, Topic { name, replicas, configs }: &Topic, support: &dyn NodeSupport) {
        let mut add = |check, severity, problem: &str| self.add(check, (severity, problem.into()), name);
        if value(configs, topic::REMOTE_STORAGE_ENABLE.name) == Some("true") {
            let problem = "tiered, which Ottla supports only with the object layout of Aiven's plugin, without its \
                           encryption. Check a broker's file with --server-config";
            add("topics", Severity::Difference, problem);
        }

        let min_isr = value(configs, topic::MIN_INSYNC_REPLICAS.name).and_then(|it| it.parse().ok()).unwrap_or(1);
        if *replicas == 1 {
            add(
                "availability",
                Severity::Difference,
                "one replica, so partitions are offline while their broker restarts",
            );
        } else if *replicas <= min_isr {
            let problem = "no more replicas than min.insync.replicas, so writes wait while a broker restarts";
            add("availability", Severity::Difference, problem);
        }

        if name == "_schemas" {
            let problem = "Ottla's schema registry will serve this topic, read-only while another registry is running. \
                           Pass --no-registry to turn it off";
            add("topics", Severity::Difference, problem);
        }

        let overrides = configs.iter().filter(|it| it.source == ConfigSource::Topic);
        for objection in overrides.filter_map(|it| support.topic_config(&it.name, it.value.as_deref()?)) {
            self.add("topics", objection, name);
        }
    }
}

/// Returns the SASL listeners that have GSSAPI among their mechanisms, which is Kafka's default.
fn kerberos_listeners(configs: &[ConfigEntry]) -> impl Iterator<Item = &str> {
    let list = |name: &str| value(configs, name).unwrap_or_default().split(',').map(str::trim);
    let names = list(broker::LISTENERS.name).filter_map(|it| Some(it.split_once("://")?.0));
    names.filter(move |name| {
        let mut protocols = list(broker::LISTENER_SECURITY_PROTOCOL_MAP.name).filter_map(|it| it.split_once(':'));
        let is_sasl = protocols.any(|(it, protocol)| it.eq_ignore_ascii_case(name) && protocol.starts_with("SASL"));
        let own = format!("listener.name.{}.sasl.enabled.mechanisms", name.to_lowercase());
        let property = if value(configs, &own).is_some() { &own } else { broker::SASL_ENABLED_MECHANISMS.name };
        is_sasl && list(property).any(|mechanism| mechanism == "GSSAPI")
    })
}
