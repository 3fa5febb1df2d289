//! Stores every event of a run and reconstructs the state after any of them.

mod causes;
mod digest;
mod records;
mod timeline;

use self::digest::Digest;
pub(crate) use self::records::NewRecord;
use self::records::Record;
use self::timeline::Timeline;
use crate::contract::{Detail, Event, EventView, Id, Level, Rec, Seq, State};
use crate::projection;

/// The number of events between state checkpoints. Reconstructing any state replays at most this many events.
const CHECKPOINT_EVERY: Seq = 4096;

#[derive(Debug, Default)]
pub(crate) struct Recording {
    /// The timestamp for new events, in µs. It stays 0 during setup.
    pub(crate) now: u64,
    /// The event of the command being executed. It becomes the cause of new events that have no other cause.
    pub(crate) command: Option<Seq>,
    events: Vec<Event>,
    /// The running digest after each event.
    digests: Vec<Digest>,
    /// The state after the last event.
    state: State,
    /// A copy of the state for every `CHECKPOINT_EVERY` events, starting with the initial state.
    checkpoints: Vec<State>,
    /// The events of level `Notice` and above.
    notable: Vec<Seq>,
    records: Vec<Record>,
    /// The number of references from events to Kafka records. It counts toward the recording's size. A reference to a
    /// record that already has many events counts extra, because finding a cause searches those events.
    mentions: usize,
    /// The sequence number of the `run.began` event.
    run_began: Option<Seq>,
    /// Wall-clock jumps, as (time in µs, days skipped).
    skips: Vec<(u64, u32)>,
    timeline: Timeline,
}

impl Recording {
    /// Records an event that involves no Kafka records.
    pub(crate) fn record(&mut self, node: Id, detail: Detail) -> Seq {
        self.record_about(node, &[], detail)
    }

    /// Records an event that involves the given Kafka records.
    pub(crate) fn record_about(&mut self, node: Id, recs: &[Rec], detail: Detail) -> Seq {
        if self.last().is_multiple_of(CHECKPOINT_EVERY) {
            self.checkpoints.push(self.state.clone());
        }

        let seq = self.last() + 1;
        let mut event = Event { seq, t_us: self.now, node, cause: Box::default(), recs: recs.into(), detail };
        event.cause = self.causes_of(&event);
        projection::apply(&mut self.state, &event, |rec| &self.records[index(rec)].content);

        for rec in recs {
            let events = &mut self.records[index(*rec)].events;
            events.push(seq);
            self.mentions += 1 + events.len() / 256;
        }

        if event.detail.level() >= Level::Notice {
            self.notable.push(seq);
        }
        if let Detail::DaysSkipped { days } = event.detail {
            self.skips.push((self.now, days));
        }

        if self.run_began.is_some() {
            self.timeline.add(&event, &self.state);
        } else if matches!(event.detail, Detail::RunBegan {}) {
            self.run_began = Some(seq);
        }

        self.digests.push(self.digests.last().copied().unwrap_or_default().after(&event));
        self.events.push(event);
        seq
    }

    /// Returns the state after the last event.
    pub(crate) const fn state(&self) -> &State {
        &self.state
    }

    /// Returns the first event shown to the user. Earlier events belong to the setup.
    pub(crate) fn first(&self) -> Seq {
        self.run_began.unwrap_or(0)
    }

    pub(crate) fn last(&self) -> Seq {
        self.events.last().map_or(0, |event| event.seq)
    }

    /// Returns the size of the recording, measured in events. An event that involves many records counts as several.
    pub(crate) const fn size(&self) -> usize {
        self.events.len() + self.mentions / 32
    }

    /// Returns the last event at or before `t_us`.
    pub(crate) fn last_at(&self, t_us: u64) -> Seq {
        self.events[..self.events.partition_point(|event| event.t_us <= t_us)].last().map_or(0, |event| event.seq)
    }

    pub(crate) fn get(&self, seq: Seq) -> Option<&Event> {
        self.events.get(index(seq))
    }

    /// Returns the events from `after` (exclusive) to `to` (inclusive).
    pub(crate) fn between(&self, after: Seq, to: Seq) -> &[Event] {
        self.events.get(after as usize..to as usize).unwrap_or_default()
    }

    /// Returns the events that involve a record, oldest first.
    pub(crate) fn record_events(&self, rec: Rec) -> impl DoubleEndedIterator<Item = &Event> {
        self.records.get(index(rec)).into_iter().flat_map(|record| &record.events).filter_map(|seq| self.get(*seq))
    }

    pub(crate) fn days_skipped_since(&self, t_us: u64) -> u32 {
        self.skips.iter().filter(|(at_us, _)| *at_us >= t_us).map(|(_, days)| days).sum()
    }

    pub(crate) fn view<'a>(&self, event: &'a Event) -> EventView<'a> {
        event.view(self.first_keys(&event.recs))
    }

    /// Returns the digest of all events up to and including `seq`.
    pub(crate) fn digest(&self, seq: Seq) -> String {
        self.digests.get(index(seq)).copied().unwrap_or_default().to_string()
    }

    pub(crate) const fn timeline(&self) -> &Timeline {
        &self.timeline
    }

    /// Moves `state` from the position after event `from` to the position after event `to`.
    pub(crate) fn move_state(&self, state: &mut State, from: Seq, to: Seq) {
        let mut from = self.end_of_decision(from);
        let to = self.end_of_decision(to);
        let checkpoint = to.saturating_sub(1) / CHECKPOINT_EVERY;
        if !(checkpoint * CHECKPOINT_EVERY..=to).contains(&from) {
            state.clone_from(&self.checkpoints[checkpoint as usize]);
            from = checkpoint * CHECKPOINT_EVERY;
        }

        for event in self.between(from, to) {
            projection::apply(state, event, |rec| &self.records[index(rec)].content);
        }
    }

    /// Returns the last event of the controller decision that contains `seq`, or `seq` itself if that event is not part
    /// of a decision. A decision is a series of consecutive metadata changes with the same timestamp. Nodes apply a
    /// decision atomically, so the state must not show a partly applied decision.
    fn end_of_decision(&self, seq: Seq) -> Seq {
        let rest = self.events.get(index(seq)..).unwrap_or_default();
        let decision = rest.iter().take_while(|it| it.is_part_of_decision() && it.t_us == rest[0].t_us);
        decision.last().map_or(seq, |last| last.seq)
    }
}

/// Converts a 1-based event or record number to an index. 0 maps to an index that is always out of range.
const fn index(number: u32) -> usize {
    (number as usize).wrapping_sub(1)
}
