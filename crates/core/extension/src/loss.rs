//! The points at which a partition may have lost committed records (ADR 0044).
//!
//! New records get the offsets of the lost ones. So whatever refers to an offset, and is older than the loss, may mean
//! a record that no longer exists. The metadata keeps each partition's losses, and such references are read through
//! them.

use std::sync::Arc;

use ottla_protocol::ids::{LeaderEpoch, Offset, Timestamp};
use schemars::JsonSchema;
use serde::{Deserialize, Serialize};

/// The cluster config with the [`Loss::detected_at`] of the latest loss that an operator has seen.
pub const LOSSES_ACKNOWLEDGED: &str = "ottla.losses.acknowledged.until";

/// The number of losses that a partition keeps apart. Beyond it, the closest two of the earlier ones are merged.
const MAX_LOSSES: usize = 16;
/// The latest losses are never merged. Running groups are near them, and a group at the end of the log could never
/// commit its way past a merged one.
const EXACT_LOSSES: usize = 8;

/// Why a leader's log may lack committed records, from the weakest evidence to the strongest.
#[derive(Debug, Clone, Copy, PartialEq, Eq, PartialOrd, Ord, Serialize, Deserialize, JsonSchema)]
#[serde(rename_all = "snake_case")]
pub enum LossCause {
    /// All in-sync replicas crashed while `ottla.flush.before.ack` was off.
    Unflushed,
    /// A replica was elected that was not known to have all committed records.
    UncleanElection,
    /// The log had been flushed up to this offset, but ends before it.
    MissingRecords(Offset),
}

impl LossCause {
    /// Returns whether the loss can include the batches and markers of transactions, which are always flushed.
    #[must_use]
    pub const fn affects_transactions(self) -> bool {
        !matches!(self, Self::Unflushed)
    }
}

/// A leader epoch that may have begun without some committed records.
#[derive(Debug, Clone, Copy, PartialEq, Eq, Serialize, Deserialize, JsonSchema)]
pub struct Loss {
    /// The leader epoch.
    pub leader_epoch: LeaderEpoch,
    /// Where the log ended when that epoch began. The records from there on are the ones that may have been lost.
    pub offset: Offset,
    /// The evidence.
    pub cause: LossCause,
    /// When the leader reported the loss.
    pub detected_at: Timestamp,
}

impl Loss {
    /// Returns whether `earlier` limits nothing that this loss does not.
    const fn covers(&self, earlier: &Self) -> bool {
        self.offset.get() <= earlier.offset.get()
            && (self.cause.affects_transactions() || !earlier.cause.affects_transactions())
    }
}

/// A loss that the controller has noted at an election. Only the leader knows its offset.
#[derive(Debug, Clone, Copy, PartialEq, Eq, Serialize, Deserialize)]
pub struct PendingLoss {
    /// The leader epoch that the election began.
    pub leader_epoch: LeaderEpoch,
    /// The evidence.
    pub cause: LossCause,
}

/// The latest loss that was known when a group's position was stored. The default is that none was.
#[derive(Debug, Clone, Copy, PartialEq, Eq, Default)]
pub struct KnownLoss(pub(super) Option<LeaderEpoch>);

/// The losses of one partition. Nearly all partitions have none, which takes only a pointer.
#[derive(Debug, Clone, PartialEq, Eq, Default)]
pub struct Losses(pub(super) Option<Arc<History>>);

/// What [`Losses`] stores.
///
/// Invariant: the leader epochs increase, and that of `pending` is the highest.
#[derive(Debug, Clone, PartialEq, Eq, Default, Serialize, Deserialize)]
pub struct History {
    reported: Vec<Loss>,
    pending: Option<PendingLoss>,
}

impl Losses {
    /// Returns the losses whose offset is known, oldest first.
    #[must_use]
    pub fn reported(&self) -> &[Loss] {
        self.0.as_ref().map_or(&[], |history| &history.reported)
    }

    /// Returns the loss that the leader has yet to report.
    #[must_use]
    pub fn pending(&self) -> Option<PendingLoss> {
        self.0.as_ref()?.pending
    }

    /// Notes that `leader_epoch` may begin with a loss. An earlier pending loss stays, because its offset is no higher.
    pub fn expect(&mut self, leader_epoch: LeaderEpoch, cause: LossCause) {
        let pending = self.history().pending.get_or_insert(PendingLoss { leader_epoch, cause });
        pending.cause = pending.cause.max(cause);
    }

    /// Adds a leader's report, which also answers the pending loss. A repeated report changes nothing.
    pub fn add(&mut self, loss: Loss) {
        if self.reported().last().is_some_and(|last| last.leader_epoch >= loss.leader_epoch) {
            return;
        }

        let History { reported, pending } = self.history();
        *pending = None;
        reported.retain(|earlier| !loss.covers(earlier));
        reported.push(loss);

        if reported.len() > MAX_LOSSES {
            merge_closest(reported);
        }
    }

    /// Returns what to store with a position that is set now.
    #[must_use]
    pub fn latest(&self) -> KnownLoss {
        let reported = self.reported().last().map(|loss| loss.leader_epoch);
        KnownLoss(self.pending().map(|pending| pending.leader_epoch).or(reported))
    }

    /// Returns the highest offset that a position can validly have, if there has been a loss since it was stored.
    #[must_use]
    pub fn limit(&self, known: KnownLoss) -> Option<Offset> {
        let later = self.reported().iter().filter(|loss| Some(loss.leader_epoch) > known.0);
        later.map(|loss| loss.offset).min()
    }

    /// Returns whether the log may have lost transactional records or markers that followed the record at `offset`.
    #[must_use]
    pub fn may_have_lost_transactions_after(&self, offset: Offset) -> bool {
        self.pending().is_some_and(|pending| pending.cause.affects_transactions())
            || self.reported().iter().any(|loss| loss.cause.affects_transactions() && offset < loss.offset)
    }

    fn history(&mut self) -> &mut History {
        Arc::make_mut(self.0.get_or_insert_default())
    }
}

/// Moves a loss to the offset of its predecessor. A position from between the two then repeats records, but skips none.
fn merge_closest(losses: &mut Vec<Loss>) {
    let old = losses.iter().take(losses.len().saturating_sub(EXACT_LOSSES));
    let pairs = old.clone().zip(old.skip(1)).enumerate();
    let closest = pairs.min_by_key(|(_, (earlier, later))| earlier.offset.get().abs_diff(later.offset.get()));
    let Some((index, _)) = closest else { return };

    let earlier = losses.remove(index);
    if let Some(later) = losses.get_mut(index) {
        later.offset = later.offset.min(earlier.offset);
    }
}

#[cfg(test)]
mod tests {
    use ottla_protocol::wire::UnknownTags;
    use proptest::prelude::*;

    use super::*;

    fn loss(leader_epoch: i32, offset: i64, cause: LossCause) -> Loss {
        let leader_epoch = LeaderEpoch::new(leader_epoch);
        Loss { leader_epoch, offset: Offset::new(offset), cause, detected_at: Timestamp::new(1) }
    }

    #[test]
    fn stored_form_stays_readable() {
        let json = r#"{"reported":[{"leader_epoch":2,"offset":7,"cause":{"missing_records":10},"detected_at":1},
            {"leader_epoch":3,"offset":9,"cause":"unflushed","detected_at":1}],
            "pending":{"leader_epoch":4,"cause":"unclean_election"}}"#;
        let mut fields = UnknownTags::NONE;
        fields.push(20_300, json.into());

        let mut expected = Losses::default();
        expected.add(loss(2, 7, LossCause::MissingRecords(Offset::new(10))));
        expected.add(loss(3, 9, LossCause::Unflushed));
        expected.expect(LeaderEpoch::new(4), LossCause::UncleanElection);

        assert_eq!(Losses::read(&fields).as_ref(), Some(&expected));
        assert_eq!(Losses::read(&expected.to_fields()).as_ref(), Some(&expected));
        assert_eq!(KnownLoss::read(&expected.latest().to_fields()), KnownLoss(Some(LeaderEpoch::new(4))));
    }

    #[test]
    fn a_crash_does_not_hide_an_earlier_loss_of_transactions() {
        let mut losses = Losses::default();
        losses.add(loss(1, 5, LossCause::UncleanElection));
        losses.add(loss(2, 5, LossCause::Unflushed));

        assert!(losses.may_have_lost_transactions_after(Offset::new(4)));
        assert!(!losses.may_have_lost_transactions_after(Offset::new(5)));
    }

    #[test]
    fn many_crashes_move_an_idle_position_back_as_little_as_possible() {
        let mut losses = Losses::default();
        losses.add(loss(1, 10, LossCause::Unflushed));
        let known = losses.latest();

        for epoch in 2..100 {
            losses.add(loss(epoch, 1000 + i64::from(epoch), LossCause::Unflushed));
        }
        assert_eq!(losses.limit(known), Some(Offset::new(1002)));
    }

    #[test]
    fn a_group_that_has_read_all_records_stays_at_the_end_however_many_crashes_there_were() {
        let mut losses = Losses::default();
        let mut end = 0;
        for epoch in 1..100 {
            // Each epoch has fewer records, so the latest losses are the closest.
            end += 100 - i64::from(epoch);
            losses.add(loss(epoch, end, LossCause::Unflushed));

            let epoch_of_last_record = KnownLoss(Some(LeaderEpoch::new(epoch - 1)));
            assert_eq!(losses.limit(epoch_of_last_record), Some(Offset::new(end)));
        }
    }

    proptest! {
        #[test]
        fn no_position_passes_a_later_loss(offsets in prop::collection::vec(0..1000i64, 0..60), is_growing: bool) {
            let mut offsets = offsets;
            if is_growing {
                offsets.sort_unstable();
            }

            let mut losses = Losses::default();
            let mut stamps = vec![losses.latest()];
            for (epoch, offset) in (1..).zip(&offsets) {
                losses.add(loss(epoch, *offset, LossCause::Unflushed));
                stamps.push(losses.latest());
            }

            prop_assert!(losses.reported().len() <= MAX_LOSSES);
            for (index, known) in stamps.into_iter().enumerate() {
                let exact = offsets.iter().skip(index).min().copied().map(Offset::new);
                let limit = losses.limit(known);
                prop_assert!(limit <= exact && limit.is_some() == exact.is_some());
                prop_assert!(limit == exact || offsets.len() > MAX_LOSSES);
            }
        }
    }
}
