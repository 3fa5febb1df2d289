//! Starts and stops the schema registry, and delivers the HTTP calls to it. The simulated network carries only the
//! Kafka protocol.

use ottla_client_core::{Admin, ClientConfig};
use ottla_protocol::records::REGISTRY_CLIENT_ID;
use ottla_runtime::registry::{CALL_TIMEOUT_MS, Component};

use super::Simulation;
use super::actions::addresses;
use super::processes::REGISTRY_PROCESS;
use super::registry::{Call, Reply};
use crate::contract::{Detail, Fault, Id};

/// The time that an HTTP request or response takes, in addition to the run's network latency.
const HTTP_LATENCY_US: u64 = 1_000;

impl Simulation {
    pub(super) fn start_registry(&mut self) {
        let config = ClientConfig {
            bootstrap_servers: addresses(&self.sim),
            client_id: REGISTRY_CLIENT_ID.to_owned(),
            request_timeout_ms: CALL_TIMEOUT_MS,
            ..ClientConfig::default()
        };

        let seed = self.random.next();
        let client = |component| Admin::new(config.clone(), seed ^ component as u64).expect("the cluster has a broker");
        self.processes.registry.start(Component::ALL.map(client), seed);
        self.recording.record(Id::Registry, Detail::RegistryStarted {});
    }

    pub(super) fn crash_registry(&mut self) {
        self.processes.registry.crash();
        self.terminate(REGISTRY_PROCESS);
        self.recording.record(Id::Registry, Detail::RegistryStopped {});
        self.deliver_replies();
    }

    /// Sends a call from a process to the registry.
    pub(super) fn call_registry(&mut self, process: usize, call: Call) {
        let arrives_us = self.sim.now() + self.http_latency_us();
        if self.can_reach_registry(process) {
            self.processes.registry.accept(process, call, arrives_us);
            self.wake(REGISTRY_PROCESS, arrives_us);
        } else {
            self.reply(process, None);
        }
    }

    /// Sends the registry's replies to their callers.
    pub(super) fn deliver_replies(&mut self) {
        for (process, reply) in self.processes.registry.take_replies() {
            let reply = if self.can_reach_registry(process) { reply } else { None };
            self.reply(process, reply);
        }
    }

    fn reply(&mut self, process: usize, reply: Reply) {
        let arrives_us = self.sim.now() + self.http_latency_us();
        match self.processes.app(process).map(|app| app.registry_client()) {
            Some(Some(client)) => {
                client.receive(reply, arrives_us);
                self.wake(process, arrives_us);
            }
            // The caller is the admin client, whose only call changes the compatibility level.
            Some(None) if reply.is_none_or(|response| response.status != 200) => {
                let reason = "Schema Registry is unavailable, so the change may not have taken effect.".to_owned();
                self.recording.record(Id::Cluster, Detail::CommandRejected { reason });
            }
            _ => {}
        }
    }

    fn can_reach_registry(&self, process: usize) -> bool {
        let Some(caller) = self.processes.id_of(process) else { return false };
        let mut faults = self.recording.state().faults_between(&caller, &Id::Registry);
        self.processes.registry.is_running() && !faults.any(|(_, it)| matches!(it.fault, Fault::Cut | Fault::Deaf))
    }

    const fn http_latency_us(&self) -> u64 {
        HTTP_LATENCY_US + self.recording.state().latency_us
    }
}
