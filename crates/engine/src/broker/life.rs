//! From the start to the stop: registration, recovery of the logs, readiness.

use alloc::collections::BTreeSet;
use alloc::string::ToString as _;

use ottla_protocol::ErrorCode;
use ottla_protocol::ids::BrokerEpoch;
use ottla_protocol::log::{DiskJob, Found, LogId};
use ottla_protocol::messages::BrokerRegistrationResponse;
use ottla_protocol::messages::broker_registration_request::{self, BrokerRegistrationRequest};

use super::Broker;
use super::channel::Purpose;
use crate::config::Listener;
use crate::context::{Context, Timer};
use crate::effect::{Answer, Effect};
use crate::event::{Cause, EventKind};
use crate::metadata::{self, FEATURES, Feature, HostedPartition};
use crate::replica::Replica;

/// After its start a broker lets this much time pass before it looks for what is to be removed (Kafka's
/// `log.initial.task.delay.ms`).
const INITIAL_RETENTION_DELAY_MS: i64 = 30_000;

/// How long a broker waits before it tries again to register, in ms.
const REGISTER_AGAIN_MS: i64 = 500;
/// How long the controller may take to have others lead what a stopping broker leads, in ms.
const HAND_OVER_LIMIT_MS: i64 = 60_000;

/// How far a broker's life is.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub(super) enum Life {
    New,
    Starting,
    Registering,
    Recovering,
    Unfencing,
    Serving,
    HandingOver,
    Stopping,
}

impl Broker {
    pub(crate) fn start(&mut self, found: Found) {
        // A node that is only a controller keeps no other logs.
        if self.properties.is_broker {
            self.life = Life::Starting;
        }
        self.online_folders = found.folders.iter().filter(|(_, online)| *online).map(|(id, _)| *id).collect();
        self.former_epoch = found.clean_broker_epoch;
        self.found = found.logs;
    }

    /// Everything that was committed before is in the image: the broker can register.
    pub(crate) fn on_caught_up(&mut self) {
        if self.life != Life::Starting {
            return;
        }
        self.life = Life::Registering;
        self.register();
    }

    pub(super) fn register(&mut self) {
        if self.life != Life::Registering && !self.is_reregistering {
            return;
        }
        let config = &self.properties;
        let listener = |listener: &Listener| {
            let (host, port) = listener.endpoint();
            broker_registration_request::Listener { name: listener.name.clone(), host, port, ..Default::default() }
        };
        let feature = |feature: &Feature| broker_registration_request::Feature {
            name: feature.name.to_string(),
            min_supported_version: feature.min,
            max_supported_version: feature.max,
            ..Default::default()
        };
        let request = BrokerRegistrationRequest {
            broker_id: self.node.get(),
            cluster_id: config.cluster_id.clone(),
            incarnation_id: self.incarnation_id,
            listeners: config.listeners.iter().filter(|listener| !listener.is_controller).map(listener).collect(),
            features: FEATURES.iter().map(feature).collect(),
            rack: config.rack.clone(),
            log_dirs: self.online_folders.iter().copied().collect(),
            previous_broker_epoch: self.former_epoch.unwrap_or(-1),
            ..Default::default()
        };
        self.channel.ask(Purpose::Registration, metadata::Cause::Node, request);
    }

    pub(super) fn on_registered(&mut self, answer: &BrokerRegistrationResponse, cx: &mut Context<'_>) {
        let code = ErrorCode::from_code(answer.error_code);
        let is_first = self.registering_since.is_none();
        let since = *self.registering_since.get_or_insert(cx.now.mono);
        let is_patient = cx.now.mono < since.plus_ms(cx.config.lifecycle.registration_timeout_ms);
        match code {
            Some(ErrorCode::None) => {
                self.epoch = Some(BrokerEpoch::new(answer.broker_epoch));
                if core::mem::take(&mut self.is_reregistering) {
                    self.unfence_if_recovered(cx);
                }
            }
            // It had no life before, which the controller could take for alive.
            Some(ErrorCode::DuplicateBrokerRegistration) if cx.config.is_id_provisional => {
                cx.effects.push(Effect::IdTaken);
            }
            // After a crash, the controller may take the last run of this node for alive until its session ends. A full disk may get space.
            Some(code @ (ErrorCode::DuplicateBrokerRegistration | ErrorCode::KafkaStorageError)) if is_patient => {
                let node = self.node;
                if is_first {
                    cx.events.report(Cause::Node, || EventKind::BrokerWaits { node, code });
                }
                cx.timers.set(cx.now.mono.plus_ms(REGISTER_AGAIN_MS), Timer::Register);
            }
            code => {
                let name = code.map_or_else(|| answer.error_code.to_string(), |code| code.to_string());
                let hint = if code == Some(ErrorCode::DuplicateBrokerRegistration) {
                    ". Another node of the cluster runs under this id: stop that one, or start this one on a new folder, with another node.id"
                } else {
                    ""
                };
                let why = alloc::format!("the controller refused to register broker {}: {name}{hint}", self.node);
                cx.effects.push(Effect::Fatal(why));
            }
        }
        self.follow_registration(cx);
    }

    /// Acts on what the committed metadata says of this broker.
    pub(crate) fn follow_registration(&mut self, cx: &mut Context<'_>) {
        let found = cx.image.brokers.get(&self.node);
        let Some(registered) = found.filter(|broker| Some(broker.epoch) == self.epoch) else {
            let has_other_run = found.is_some();
            return self.on_unregistered(has_other_run, cx);
        };
        match self.life {
            Life::Registering => self.recover(cx),
            Life::HandingOver if !self.has_successors(cx) => return self.end(cx),
            Life::Unfencing if !registered.is_fenced => {
                self.life = Life::Serving;
                let interval_ms = cx.config.log_retention_check_interval_ms;
                cx.timers.set(cx.now.mono.plus_ms(interval_ms.min(INITIAL_RETENTION_DELAY_MS)), Timer::Retention);
                cx.effects.push(Effect::Ready);
            }
            Life::New
            | Life::Starting
            | Life::Recovering
            | Life::Unfencing
            | Life::Serving
            | Life::HandingOver
            | Life::Stopping => {}
        }
        self.heartbeat_if_needed(cx);
    }

    /// The cluster does not count on this run of the broker any more. Others lead what it led, and nobody would hear what it says.
    fn on_unregistered(&mut self, has_other_run: bool, cx: &mut Context<'_>) {
        match self.life {
            // Its registration is still to come.
            Life::New | Life::Starting | Life::Registering | Life::Stopping => {}
            Life::HandingOver => self.end(cx),
            Life::Recovering | Life::Unfencing | Life::Serving => {
                let why = if has_other_run {
                    "another node runs under this id: stop that one, or start this one on a new folder, with another node.id"
                } else {
                    "somebody has unregistered it: start it again to have it back in the cluster"
                };
                cx.effects
                    .push(Effect::Fatal(alloc::format!("broker {} is not registered any more; {why}", self.node)));
            }
        }
    }

    /// Opens what belongs here, and sets aside what does not.
    fn recover(&mut self, cx: &mut Context<'_>) {
        self.life = Life::Recovering;
        let hosted = HostedPartition::all(cx.image, self.node);
        let ours: BTreeSet<LogId> = hosted.iter().map(|hosted| hosted.log).collect();
        for found in core::mem::take(&mut self.found) {
            if found.log != LogId::METADATA && !ours.contains(&found.log) {
                cx.effects.push(Effect::Disk(DiskJob::SetAside(found.log)));
            }
        }
        for hosted in hosted {
            self.open(&hosted, cx);
        }
        self.unfence_if_recovered(cx);
    }

    /// A log turned out to be missing or too short. If a clean shutdown has kept it in the ELR, it would be elected and the
    /// intact replicas would truncate. So the broker registers again, as after an unclean shutdown, before it is unfenced.
    pub(super) fn retract_clean_shutdown(&mut self, log: LogId, cx: &Context<'_>) {
        let partition = cx.image.topics.by_id(log.topic_id).and_then(|topic| topic.partition(log.partition));
        let is_eligible =
            partition.is_some_and(|it| it.replicas.len() > 1 && it.eligible_leader_replicas.contains(&self.node));
        if self.life == Life::Recovering && is_eligible && self.former_epoch.take().is_some() {
            self.is_reregistering = true;
            self.register();
        }
    }

    /// A log is open, cannot be opened, or need not be any more.
    pub(super) fn no_longer_opening(&mut self, log: LogId, cx: &mut Context<'_>) {
        if self.opening.remove(&log) {
            self.release_replies(cx);
            self.unfence_if_recovered(cx);
        }
    }

    fn unfence_if_recovered(&mut self, cx: &mut Context<'_>) {
        if self.life == Life::Recovering && self.opening.is_empty() && !self.is_reregistering {
            self.life = Life::Unfencing;
            self.heartbeat_if_needed(cx);
            // With the same flush: the first idempotent producer need not wait for one.
            self.ask_for_producer_ids(&metadata::Cause::Node);
        }
    }

    /// The node is to stop. Where there are other brokers, the controller first has them lead what this one leads.
    pub(crate) fn stop(&mut self, cx: &mut Context<'_>) {
        if matches!(self.life, Life::HandingOver | Life::Stopping) {
            return;
        }
        let node = self.node;
        cx.events.report(Cause::Node, || EventKind::BrokerStopping { node });
        if !self.has_successors(cx) || !self.properties.lifecycle.has_controlled_shutdown || self.life != Life::Serving
        {
            return self.end(cx);
        }
        self.life = Life::HandingOver;
        self.heartbeats.heard_at = cx.now.mono;
        self.hand_over_until = cx.now.mono.plus_ms(HAND_OVER_LIMIT_MS);
        self.give_up_hand_over_if_due(cx);
        self.heartbeat_if_needed(cx);
    }

    /// Whether it is of use to tell the controller that this broker stops. One on another node marks it as gone, even if there is nobody to hand over to.
    fn has_successors(&self, cx: &Context<'_>) -> bool {
        let mut others = cx.image.brokers.iter().filter(|(other, _)| **other != self.node);
        !self.has_own_controller() || others.any(|(_, broker)| !broker.is_fenced)
    }

    /// The node is to stop, and all others with it.
    pub(crate) fn stop_with_cluster(&mut self, cx: &mut Context<'_>) {
        let node = self.node;
        cx.events.report(Cause::Node, || EventKind::BrokerStopping { node });
        self.end(cx);
    }

    /// A controller that is silent for a whole session has counted this broker as dead meanwhile, or is gone itself: nothing more comes of
    /// waiting for it.
    pub(super) fn give_up_hand_over_if_due(&mut self, cx: &mut Context<'_>) {
        if self.life != Life::HandingOver {
            return;
        }
        let silent_until = self.heartbeats.heard_at.plus_ms(cx.config.lifecycle.session_timeout_ms);
        let due = silent_until.min(self.hand_over_until);
        if cx.now.mono < due {
            return cx.timers.set(due, Timer::HandOver);
        }
        let node = self.node;
        cx.events.report(Cause::Timer, || EventKind::HandOverFailed { node });
        self.end(cx);
    }

    /// Answers what waits. Nothing new is begun.
    pub(super) fn end(&mut self, cx: &mut Context<'_>) {
        if self.life == Life::Stopping {
            return;
        }
        self.life = Life::Stopping;
        self.fetchers.stop();
        self.groups.stop(cx);
        self.fetches.wake_all(&self.replicas, cx);
        // No controller may be there to answer them.
        for waiting in self.on_demand.take_waiting().chain(self.producer_ids.give_up()) {
            cx.answer(waiting, Answer::Close("the node is stopping".into()));
        }
    }

    /// The start is complete, and no shutdown has begun.
    pub(crate) fn is_serving(&self) -> bool {
        self.life == Life::Serving
    }

    /// No requests are taken any more.
    pub(crate) fn is_stopping(&self) -> bool {
        self.life == Life::Stopping
    }

    /// Nothing is on its way any more.
    pub(crate) fn is_idle(&self) -> bool {
        self.opening.is_empty() && self.produces.is_idle() && self.replicas.iter().all(Replica::is_idle)
    }
}
