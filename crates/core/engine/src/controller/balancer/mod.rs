//! Self-healing: replaces dead brokers and voters, fills new brokers, relieves full disks and repairs rack placement
//! (ADR 0034).
//!
//! With `ottla.balancer.mode=on`, the controller runs rounds. In any mode, it also runs them to add the replicas that
//! partitions [want](super::auto_replication).
//!
//! 1. It requests the free space of every active broker, and looks for something to heal.
//! 2. If there is something, it requests the sizes of the replicas too, and plans.
//! 3. It starts the first moves of the plan, and drops the rest. The next round begins when they have completed.
//!
//! Plans are computed outside the engine's steps. The state that a later controller needs is in dynamic configs.

mod moves;
mod planning;
mod status;
mod survey;

use alloc::string::String;
use alloc::vec::Vec;

use ottla_collections::OrdSet;
use ottla_config::balancer::MOVING_PARTITIONS;
use ottla_extension::balancer::BalancerMode;
use ottla_protocol::messages::{DescribeLogDirsResponse, MetadataRecord};

use self::planning::Snapshot;
pub(crate) use self::survey::SurveyRequest;
use self::survey::{Detail, Survey};
use super::Controller;
use super::requests::{Batches, Origin};
use crate::config::BalancerConfig;
use crate::interface::effect::{Deferred, Effect, Effects};
use crate::interface::event::ControllerOperation;
use crate::interface::input::{Input, PlannedMoves, Verdict};
use crate::interface::peer::CallId;
use crate::metadata::{Image, MetadataCause, MetadataEventKind, ResourceType};
use crate::primitives::time::{Mono, Now};
use crate::quorum::raft::Raft;

/// WebAssembly runs only the explorer's clusters, which do not heal themselves.
const IS_INCLUDED: bool = !cfg!(target_family = "wasm");
/// The longest interval at which the balancer checks whether its moves have completed, in ms.
const POLL_MS: i64 = 500;
/// The first pause between two rounds while partitions want replicas, in ms. A round sees only committed records and
/// existing logs, so it can come too early. The pause doubles up to the interval, because a disk may lack the space.
const GROWTH_RETRY_MS: i64 = 100;
/// The number of intervals after a move during which no disk is relieved. The old replica is deleted with a delay, so
/// its disk still looks full.
const RELIEF_PAUSE_INTERVALS: i64 = 4;

/// The balancer's progress. A round goes through the [phases](Phase) idle, surveying and planning, and repeats the last
/// two if it needs the sizes. Invariant: at most one survey or plan counts, and a result with another number is
/// ignored.
#[derive(Debug, Default)]
pub(super) struct Balancer {
    /// The topics that have [`MOVING_PARTITIONS`].
    moving_topics: OrdSet<String>,
    /// Whether a record may have changed the settings or the moves since the last [`Controller::schedule_balancer`].
    is_outdated: bool,
    /// Whether a change may have made growth possible since the last [`Controller::schedule_balancer`].
    may_grow: bool,
    /// The pause after the next round, if partitions want replicas, in ms.
    growth_retry_ms: i64,
    phase: Phase,
    /// When the next round is due. `None` unless the mode is `on`, or partitions want replicas.
    round_at: Option<Mono>,
    /// When to check the moves in progress. `None` if there are none.
    poll_at: Option<Mono>,
    relief_at: Mono,
    /// Numbers the requests and plans. It starts from the quorum epoch, so that a late result for an earlier controller
    /// cannot match.
    last_number: u64,
    requests: Vec<SurveyRequest>,
    /// The reason for the current pause, so that it is logged only once.
    pause: Option<String>,
    events: Vec<MetadataEventKind>,
}

#[derive(Debug, Default)]
enum Phase {
    #[default]
    Idle,
    Surveying(Survey),
    /// The plan with this number is being computed.
    Planning(u64),
}

impl Balancer {
    pub(super) fn new(quorum_epoch: i32) -> Self {
        Self { last_number: u64::from(quorum_epoch.unsigned_abs()) << 32, ..Self::default() }
    }

    /// Starts a round after the current operation, if partitions can then get replicas that they want.
    pub(super) const fn check_growth(&mut self) {
        self.may_grow = true;
        self.is_outdated = true;
    }

    pub(super) fn next_deadline(&self) -> Option<Mono> {
        let phase = match &self.phase {
            Phase::Idle => self.round_at,
            Phase::Surveying(survey) => Some(survey.deadline()),
            Phase::Planning(_) => None,
        };
        phase.into_iter().chain(self.poll_at).min()
    }
}

impl Controller {
    /// Reads the settings and the moves in progress from a new image.
    pub(super) fn load_balancer(&mut self) {
        self.settings = BalancerConfig::read(self.layers());
        let topics = self.image.configs.iter().filter(|(_, configs)| configs.contains_key(MOVING_PARTITIONS));
        self.balancer.moving_topics = topics.map(|(resource, _)| resource.name.clone()).collect();
        self.balancer.check_growth();
    }

    /// Keeps the settings and the moves in progress up to date with an emitted record.
    #[expect(clippy::wildcard_enum_match_arm, reason = "no other record affects the settings or the moves")]
    pub(super) fn track_balancer(&mut self, record: &MetadataRecord) {
        match record {
            MetadataRecord::ConfigRecord(it) if it.resource_type == ResourceType::Broker.code() => {
                self.settings = BalancerConfig::read(self.layers());
                self.balancer.check_growth();
            }
            MetadataRecord::ConfigRecord(config) if config.name == MOVING_PARTITIONS => {
                self.balancer.moving_topics.insert(config.resource_name.clone());
            }
            MetadataRecord::RegisterControllerRecord(_) => {}
            _ => return,
        }

        self.balancer.is_outdated = true;
    }

    /// Updates the timers after an operation.
    pub(super) fn schedule_balancer(&mut self, now: Mono) {
        if !IS_INCLUDED || !core::mem::take(&mut self.balancer.is_outdated) {
            return;
        }

        let is_growth_due = core::mem::take(&mut self.balancer.may_grow) && self.is_growth_due();
        let heals = self.heals();
        let balancer = &mut self.balancer;
        if !balancer.moving_topics.is_empty() {
            balancer.poll_at.get_or_insert(now.plus_ms(POLL_MS));
        }

        if is_growth_due {
            balancer.round_at = Some(now);
            balancer.growth_retry_ms = GROWTH_RETRY_MS;
        } else if heals {
            let latest = now.plus_ms(self.settings.interval_ms);
            balancer.round_at = Some(balancer.round_at.map_or(latest, |at| at.min(latest)));
        }
    }

    /// Returns whether self-healing is on, and has another node to work with.
    fn heals(&self) -> bool {
        self.settings.mode == BalancerMode::On && (self.image.brokers.len() > 1 || self.image.controllers.len() > 1)
    }

    /// Runs the timers that are due. The caller appends the records.
    pub(super) fn tick_balancer(&mut self, committed: &Image, now: Now, raft: &mut Raft, effects: &mut Effects) {
        if !IS_INCLUDED {
            return;
        }

        if self.balancer.poll_at.is_some_and(|at| at <= now.mono) {
            self.poll_moves(now.mono);
        }

        match &self.balancer.phase {
            Phase::Idle if self.balancer.round_at.is_some_and(|at| at <= now.mono) => {
                self.begin_round(now, raft, effects);
            }
            Phase::Surveying(survey) if survey.deadline() <= now.mono => {
                self.begin_plan(committed, now.mono, raft, effects);
            }
            Phase::Idle | Phase::Surveying(_) | Phase::Planning(_) => {}
        }
    }

    /// Delays the timers, because the metadata log accepts no records.
    pub(super) fn postpone_balancer(&mut self, now: Mono) {
        let later = |at: Option<Mono>| at.map(|at| at.max(now.plus_ms(POLL_MS)));
        self.balancer.phase = Phase::Idle;
        self.balancer.round_at = later(self.balancer.round_at);
        self.balancer.poll_at = later(self.balancer.poll_at);
    }

    /// Takes the requests to send to brokers. The caller passes each outcome to [`Self::on_survey_response`].
    pub(crate) fn take_survey_requests(&mut self) -> Vec<SurveyRequest> {
        core::mem::take(&mut self.balancer.requests)
    }

    pub(crate) fn take_balancer_events(&mut self) -> Vec<MetadataEventKind> {
        core::mem::take(&mut self.balancer.events)
    }

    /// Handles a broker's response to a [`SurveyRequest`], or the request's failure (`None`).
    pub(crate) fn on_survey_response(&mut self, id: CallId, response: Option<DescribeLogDirsResponse>, now: Mono) {
        if let Phase::Surveying(survey) = &mut self.balancer.phase {
            survey.on_response(id, response, now);
        }
    }

    /// Acts on the result of [`Self::begin_plan`].
    pub(crate) fn on_moves_planned(
        &mut self,
        planned: PlannedMoves,
        committed: &Image,
        now: Now,
        raft: &mut Raft,
        effects: &mut Effects,
    ) {
        if !IS_INCLUDED || !matches!(self.balancer.phase, Phase::Planning(number) if number == planned.number) {
            return;
        }

        self.now = now.mono;
        self.balancer.phase = Phase::Idle;

        if raft.check_appends().is_err() || self.kafka_pause().is_some() {
            return;
        }

        let base_offset = raft.log_end_offset();
        match planned.verdict {
            Verdict::Paused(reason) => self.set_pause(Some(reason)),
            // The mode has changed during the round.
            Verdict::Moves(round) if round.heals && !self.heals() => {}
            Verdict::NeedsSizes => self.begin_survey(Detail::Sizes, now.mono),
            Verdict::Moves(round) => {
                self.set_pause(None);
                self.start_round(round);
            }
        }

        if self.append_emitted(Batches::One, committed, now, raft, effects) == Ok(true) {
            let cause = MetadataCause::Operation(ControllerOperation::SelfHealing);
            self.wait_for_commit(base_offset, Origin::Controller(cause), raft);
        } else {
            self.balancer.events.retain(|it| !matches!(it, MetadataEventKind::AutomaticMove { .. }));
        }
    }

    fn begin_round(&mut self, now: Now, raft: &mut Raft, effects: &mut Effects) {
        let is_growth_due = self.is_growth_due();
        if !is_growth_due && !self.heals() {
            self.balancer.round_at = None;
            return;
        }

        let mut pause_ms = self.settings.interval_ms;
        if is_growth_due {
            pause_ms = self.balancer.growth_retry_ms.max(GROWTH_RETRY_MS).min(pause_ms);
            self.balancer.growth_retry_ms = pause_ms.saturating_mul(2);
        }
        self.balancer.round_at = Some(now.mono.plus_ms(pause_ms));

        if let Some(reason) = self.kafka_pause() {
            return self.set_pause(Some(reason));
        }

        if self.heals() {
            self.replace_voter(now, raft, effects);
        }
        self.begin_survey(if is_growth_due { Detail::Sizes } else { Detail::Space }, now.mono);
    }

    fn poll_moves(&mut self, now: Mono) {
        let has_ended = self.release_ended_moves();
        let is_moving = !self.balancer.moving_topics.is_empty();
        self.balancer.poll_at = is_moving.then(|| now.plus_ms(POLL_MS));

        if has_ended {
            let pause_ms = self.settings.interval_ms.saturating_mul(RELIEF_PAUSE_INTERVALS);
            self.balancer.relief_at = now.plus_ms(pause_ms);
        }

        // The next round need not wait for its interval.
        if has_ended
            && !is_moving
            && let Some(round_at) = &mut self.balancer.round_at
        {
            *round_at = now;
        }
    }

    fn begin_survey(&mut self, detail: Detail, now: Mono) {
        // A stalled broker gets no replicas, and would delay the round until the survey times out.
        let brokers = self.image.brokers.keys().copied().filter(|id| !self.status(*id).condition.is_outage());
        let (survey, requests) = Survey::begin(detail, brokers.collect(), &mut self.balancer.last_number, now);
        self.balancer.requests.extend(requests);
        self.balancer.phase = Phase::Surveying(survey);
    }

    fn begin_plan(&mut self, committed: &Image, now: Mono, raft: &Raft, effects: &mut Effects) {
        self.balancer.last_number += 1;
        let number = self.balancer.last_number;
        let Phase::Surveying(survey) = core::mem::replace(&mut self.balancer.phase, Phase::Planning(number)) else {
            unreachable!("a survey precedes each plan")
        };

        let snapshot = Snapshot {
            image: committed.clone(),
            status: self.balancer_status(raft, now),
            heals: self.heals(),
            growth: self.is_growth_due().then(|| self.growth()),
            may_relieve_disks: self.balancer.relief_at <= now,
            survey,
        };

        let plan = move || Input::MovesPlanned(PlannedMoves { number, verdict: snapshot.plan() }.into());
        effects.push(Effect::Compute(Deferred::new(plan)));
    }

    /// Returns the reason for a pause if a registered broker is not Ottla. It would not throttle the moves, and during
    /// a migration the operator decides where the replicas go.
    fn kafka_pause(&self) -> Option<String> {
        let (id, _) = self.image.brokers.iter().find(|(_, broker)| !broker.runs_ottla())?;
        Some(alloc::format!("broker {id} runs Apache Kafka, or has not started since a restore or an upgrade"))
    }

    fn set_pause(&mut self, reason: Option<String>) {
        if reason != self.balancer.pause
            && let Some(reason) = reason.clone()
        {
            self.balancer.events.push(MetadataEventKind::BalancerPaused { reason });
        }

        self.balancer.pause = reason;
    }

    fn replace_voter(&mut self, now: Now, raft: &mut Raft, effects: &mut Effects) {
        let Some(replacement) = self.find_voter_replacement(raft, now.mono) else { return };
        self.balancer
            .events
            .push(MetadataEventKind::VoterReplacement { dead: replacement.dead, spare: replacement.spare });
        self.submit_voter_change(replacement.change, now, raft, effects);
    }
}
