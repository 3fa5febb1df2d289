//! Steps the node. As in production, the inputs that arrive during a step are handled together in the next one.

use std::sync::Arc;

use ottla_engine::Input;
use ottla_engine::event::{Event, EventKind};
use ottla_engine::metadata::MetadataEventKind;
use ottla_protocol::ids::{LeaderEpoch, PartitionId};

use super::{Machine, Task};
use crate::checkers::Anomaly;
use crate::simulation::Observation;

/// One step in this many is slow, like one whose thread is preempted.
const SLOW_STEP_ONE_IN: u64 = 100;
/// How many times longer a slow step takes.
const SLOW_STEP_FACTOR: u64 = 20;

/// A partition for which the controller has asked an operator to elect a leader.
#[derive(Debug)]
pub(crate) struct Dispute {
    pub(crate) topic: Arc<str>,
    pub(crate) partition: PartitionId,
    pub(crate) leader_epoch: LeaderEpoch,
}

impl Machine {
    /// Passes inputs to the node, or queues them if the node is busy.
    pub(super) fn step(&mut self, now: u64, epoch_ms: i64, inputs: impl IntoIterator<Item = Input>) {
        let Some(process) = &mut self.process else { return };
        let is_scheduled = !process.inbox.is_empty();
        process.inbox.extend(inputs);

        if is_scheduled || process.inbox.is_empty() {
            return;
        }
        if now < process.busy_until {
            return self.tasks.push((process.busy_until, Task::Step));
        }

        self.step_inbox(now, epoch_ms);
    }

    /// Passes all queued inputs to the node in one step, and executes the effects.
    pub(super) fn step_inbox(&mut self, now: u64, epoch_ms: i64) {
        let Some(process) = &mut self.process else { return };
        let stretch = if self.step_times.chance(1, SLOW_STEP_ONE_IN) { SLOW_STEP_FACTOR } else { 1 };
        process.busy_until = now + self.step_times.below(self.plan.max_step_us + 1) * stretch;

        let clock = process.now(now, epoch_ms + self.clock_error_ms);
        self.disk.set_now(clock.wall);
        process.inbox.iter().for_each(|input| process.log_queues.on_input(input));

        let mut effects = Vec::new();
        let mut events: Vec<Event> = Vec::new();

        // Scan for lost wakeups only on ticks and requests. That is enough, because a lost wakeup remains detectable
        // until the partition changes again.
        let scans = process.inbox.iter().any(|input| matches!(input, Input::Tick | Input::Request(_)));
        process.node.step_all(clock, &mut process.inbox.drain(..), &mut effects, &mut events);

        if let Some(detail) = scans.then(|| process.node.find_lost_wakeup()).flatten() {
            self.on_event(&EventKind::InvariantViolated { name: "lost-wakeup", detail });
        }
        events.iter().for_each(|event| self.on_event(&event.kind));

        if self.plan.keeps_events {
            let node = self.plan.is_cluster().then(|| self.node_id());
            self.events.extend(events.iter().map(|event| crate::events::line(node, self.incarnation, now, event)));
        }

        self.observe(events.into_iter().map(|event| Observation::Event(Box::new(event))));
        for effect in effects {
            self.execute_effect(now, effect);
        }
        self.set_tick(now);
    }

    /// Collects the node's events that the checks need.
    #[expect(clippy::wildcard_enum_match_arm, reason = "the checks need only these events")]
    fn on_event(&mut self, event: &EventKind) {
        match event {
            EventKind::InvariantViolated { name, detail } => {
                let detail = format!("node {}: {detail}", self.node_id());
                self.anomalies.push(Anomaly { name, detail });
            }
            EventKind::LogDamage { part, change, .. } => self.check_damage_event(part, change),
            EventKind::Metadata(MetadataEventKind::ControllerElected { epoch, .. }) => self.elections.push(*epoch),
            EventKind::Metadata(MetadataEventKind::RecoveryDisputed { topic, partition, leader_epoch, .. }) => {
                self.disputes.push(Dispute {
                    topic: topic.clone(),
                    partition: *partition,
                    leader_epoch: *leader_epoch,
                });
            }
            _ => {}
        }
    }

    fn set_tick(&mut self, now: u64) {
        let Some(process) = &mut self.process else { return };
        let Some(deadline) = process.node.next_deadline() else { return };
        let at = (process.started_at + deadline.as_micros()).max(now + 1);
        if process.tick_at.is_none_or(|set| at < set) {
            process.tick_at = Some(at);
            self.tasks.push((at, Task::Tick(at)));
        }
    }
}
