//! Sets and deletes the configs of topics, of brokers and of the cluster.
//!
//! `lost-config`: an acknowledged change is in every later metadata image, until the config is changed again. After the
//! faults, every node has all changes, and the storage of every replica uses the topic's `index.interval.bytes`.

use ottla_engine::metadata::{ConfigResource, Image};
use ottla_protocol::ids::Offset;
use ottla_protocol::messages::IncrementalAlterConfigsRequest;
use ottla_protocol::messages::incremental_alter_configs_request::{AlterConfigsResource, AlterableConfig};

use super::super::probes::AdminRequest;
use super::super::{Anomaly, Machine, Simulation};

/// A config and the values to choose from.
type Choice = (&'static str, &'static [&'static str]);

const INDEX_INTERVAL: &str = "index.interval.bytes";
const MIN_ISR: Choice = ("min.insync.replicas", &["1", "2", "2"]);
const POLICY: Choice = ("cleanup.policy", &["delete", "delete", "compact", "compact", "compact,delete"]);
const TOPIC_CONFIGS: &[Choice] = &[
    (INDEX_INTERVAL, &["0", "500", "3000", "20000"]),
    ("segment.ms", &["200", "700", "1500"]),
    ("compression.type", &["producer", "uncompressed", "lz4", "snappy"]),
    ("flush.ms", &["1", "200", "2000"]),
];
const BROKER_CONFIGS: &[Choice] = &[
    ("num.replica.fetchers", &["1", "2", "3"]),
    ("log.cleaner.threads", &["1", "2"]),
    ("log.cleaner.backoff.ms", &["300", "2000"]),
];
/// The `ConfigOperation` codes.
const SET: i8 = 0;
const DELETE: i8 = 1;
/// A broker that takes longer to respond may have forwarded the request twice, in µs.
const SLOW_US: u64 = 100_000;
/// The time after which a change without an acknowledgement is sent again, in µs.
const RETRY_US: u64 = 1_000_000;

/// The latest change of each config.
#[derive(Debug, Default)]
pub(in crate::simulation) struct ConfigChanges(Vec<Change>);

#[derive(Debug)]
struct Change {
    resource: ConfigResource,
    name: &'static str,
    /// `None` deletes the config.
    value: Option<&'static str>,
    /// The machine that gets the requests.
    machine: usize,
    first_sent_at: u64,
    send_at: u64,
    /// The newest metadata offset at the time of the acknowledgement.
    acknowledged_at: Option<Offset>,
    /// Whether no copy of the request can still be in flight. Such a copy could undo the next change.
    is_complete: bool,
}

impl ConfigChanges {
    /// Returns whether a change of this config has been requested.
    pub(in crate::simulation) fn has_changed(&self, resource: &ConfigResource, name: &str) -> bool {
        self.position(resource, name).is_some()
    }

    fn position(&self, resource: &ConfigResource, name: &str) -> Option<usize> {
        self.0.iter().position(|change| change.resource == *resource && change.name == name)
    }
}

impl Change {
    fn is_in(&self, image: &Image) -> bool {
        image.configs.get(&self.resource).get(self.name).map(String::as_str) == self.value
    }
}

/// Returns the request that sets a config, or deletes it if `value` is `None`.
pub(in crate::simulation) fn config_request(
    resource: &ConfigResource,
    name: &str,
    value: Option<&str>,
) -> IncrementalAlterConfigsRequest {
    let config = AlterableConfig {
        name: name.to_owned(),
        config_operation: if value.is_some() { SET } else { DELETE },
        value: value.map(str::to_owned),
        ..Default::default()
    };

    let resource = AlterConfigsResource {
        resource_type: resource.kind.code(),
        resource_name: resource.name.clone(),
        configs: vec![config],
        ..Default::default()
    };
    IncrementalAlterConfigsRequest { resources: vec![resource], ..Default::default() }
}

impl Simulation {
    /// Checks the acknowledged changes, may start another, and sends those that are due.
    pub(super) fn change_configs(&mut self) {
        if let Some(problem) = self.machines.iter().find_map(|machine| self.find_lost_config(machine)) {
            self.report_once("lost-config", &problem);
        }
        if !self.is_draining && self.probe_random.chance(1, 3) {
            self.start_config_change();
        }

        for index in 0..self.administration.configs.0.len() {
            let change = &self.administration.configs.0[index];
            let at = change.machine;
            if change.acknowledged_at.is_none() && change.send_at <= self.now && self.is_reachable(at) {
                let body = config_request(&change.resource, change.name, change.value).into();
                self.administration.configs.0[index].send_at = self.now + RETRY_US;
                self.send_admin_request(at, AdminRequest::ChangeConfig { change: index }, 1, &body);
            }
        }
    }

    fn start_config_change(&mut self) {
        let Some(machine) = self.pick_reachable() else { return };
        let (resource, (name, values)) = self.pick_config(machine);
        let value = self.probe_random.chance(5, 6).then(|| *self.probe_random.pick(values));
        let changes = &mut self.administration.configs;
        let previous = changes.position(&resource, name);

        let change = Change {
            resource,
            name,
            value,
            machine,
            first_sent_at: self.now,
            send_at: self.now,
            acknowledged_at: None,
            is_complete: false,
        };

        match previous {
            None => changes.0.push(change),
            Some(index) if changes.0[index].is_complete => changes.0[index] = change,
            Some(_) => {}
        }
    }

    fn pick_config(&mut self, machine: usize) -> (ConfigResource, Choice) {
        let random = &mut self.probe_random;
        if self.plan.changes_policy && (!self.plan.changes_configs || random.chance(1, 2)) {
            return (ConfigResource::topic(&self.plan.topics[0].name), POLICY);
        }

        // A re-created topic would lose its changes.
        if self.plan.recreates_topics || random.chance(1, 3) {
            let broker = ConfigResource::broker(self.plan.node_id(machine));
            // So would a removed broker.
            let resource =
                if random.chance(1, 2) && !self.plan.removes_brokers { broker } else { ConfigResource::cluster() };
            return (resource, *random.pick(BROKER_CONFIGS));
        }
        let topic = random.pick(&self.plan.topics);
        // `too-few-in-sync` relies on a planned minimum. After a dropped fsync, the ISR may never grow again.
        let is_min_isr_free = topic.setting(MIN_ISR.0).is_none() && !self.plan.drops_fsyncs;
        let changes_min_isr = topic.replication_factor > 2 && is_min_isr_free && random.chance(1, 3);
        (ConfigResource::topic(&topic.name), if changes_min_isr { MIN_ISR } else { *random.pick(TOPIC_CONFIGS) })
    }

    pub(super) fn on_config_changed(&mut self, index: usize) {
        let change = &mut self.administration.configs.0[index];
        change.acknowledged_at.get_or_insert(self.metadata.end());
        change.is_complete = self.now < change.first_sent_at + SLOW_US;
    }

    fn find_lost_config(&self, machine: &Machine) -> Option<String> {
        let image = machine.node()?.image();
        let is_due = |change: &&Change| change.acknowledged_at.is_some_and(|offset| offset <= image.end_offset);
        let lost = self.administration.configs.0.iter().filter(is_due).find(|change| !change.is_in(image))?;
        Some(format!("node {} lacks {lost:?} at metadata offset {}", machine.node_id(), image.end_offset))
    }

    /// Returns a change that some node does not apply.
    pub(super) fn find_unapplied_config(&self) -> Option<Anomaly> {
        self.administration.configs.0.iter().find_map(|change| {
            let machine = self.machines.iter().find(|machine| !self.applies(machine, change))?;
            let detail = format!("node {} does not apply {change:?}", machine.node_id());
            Some(Anomaly { name: "lost-config", detail })
        })
    }

    fn applies(&self, machine: &Machine, change: &Change) -> bool {
        if change.name == INDEX_INTERVAL
            && let Some(value) = change.value
        {
            let logs = self.metadata.partitions().filter(|(_, topic, _)| *topic == change.resource.name);
            if logs.filter_map(|(log, ..)| machine.index_interval_of(log)).any(|used| value.parse() != Ok(used)) {
                return false;
            }
        }

        machine.node().is_some_and(|node| change.is_in(node.image()))
    }
}
