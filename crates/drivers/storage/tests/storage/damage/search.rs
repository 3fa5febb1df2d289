//! A lookup by timestamp in a damaged log fails or has the right result.

use ottla_protocol::ids::Timestamp;
use ottla_storage_api::log::{LogSearch, OffsetQuery};

use super::fixture::{END, Harm, Moment, Replica, Topic};
use crate::support::*;

/// The position of the last byte of a batch's largest timestamp.
const MAX_TIMESTAMP_END: u64 = 42;

#[test]
fn damage_to_any_field_of_a_batch_does_not_change_the_result() {
    let source = Replica::new(Topic::Plain);
    let file = &source.files(".log")[1];
    // The base offset, the length, the leader epoch, the magic byte, the last offset, both timestamps and a record.
    let flips = [(7, 0), (7, 1), (7, 2), (11, 0), (14, 0), (16, 0), (26, 0), (34, 1), (70, 0)];
    for (byte, bit) in flips.into_iter().chain((0..5).map(|bit| (MAX_TIMESTAMP_END, bit))) {
        for boundary in source.boundaries(file) {
            for moment in [Moment::Running, Moment::Stopped] {
                let context = format!("{moment:?}, bit {bit} of byte {byte} of the batch at {boundary}");
                let flip = |it: &Replica| it.disk.flip_bit(&it.path(file), boundary + byte, bit).unwrap();
                let mut replica = source.damaged(moment, flip);
                replica.assert_lookups_are_right(&source, &context);
                replica.heal(&[]);
                replica.assert_lookups_are_right(&source, &format!("{context}, scanned"));
            }
        }
    }
}

#[test]
fn damage_to_batches_and_their_time_index_does_not_change_the_result() {
    let source = Replica::new(Topic::Plain);
    let file = &source.files(".log")[1];
    for boundary in source.boundaries(file) {
        for harm in [Harm::Flip(boundary + 16), Harm::Truncate(boundary)] {
            let mut replica = source.damaged(Moment::Stopped, |it| {
                // The records are newer than their file, so its time is no bound for them.
                it.disk.set_now(Timestamp::new(0));
                it.harm(file, harm);
                it.harm(&file.replace(".log", ".timeindex"), Harm::Truncate(0));
            });
            replica.assert_lookups_are_right(&source, &format!("{harm:?}"));
            replica.heal(&[]);
            replica.assert_lookups_are_right(&source, &format!("{harm:?}, scanned"));
        }
    }
}

#[test]
fn damage_that_was_truncated_does_not_affect_lookups() {
    let source = Replica::new(Topic::Plain);
    let file = source.files(".log").pop().unwrap();
    let last = source.boundaries(&file).pop().unwrap();
    let mut replica = source.damaged(Moment::Running, |it| it.harm(&file, Harm::Flip(last + 70)));
    replica.heal(&[]);
    let end = at(replica.damage()[0].start);
    replica.node().truncate(LOG, end).unwrap();
    for time in 0..=END {
        let query = OffsetQuery::AtOrAfter(Timestamp::new(time));
        assert_eq!(find_offset(replica.node(), query, end), find_offset(source.node(), query, end), "{time}");
    }
}

#[test]
fn a_lookup_that_may_skip_damage_finds_every_intact_record() {
    let source = Replica::new(Topic::Plain);
    let file = &source.files(".log")[1];
    for boundary in source.boundaries(file) {
        for harm in [Harm::Flip(boundary + 7), Harm::Flip(boundary + 70), Harm::Truncate(boundary)] {
            for moment in [Moment::Running, Moment::Stopped] {
                let mut replica = source.damaged(moment, |it| {
                    // The file's time stands in for the damaged batches, and exceeds that of any record.
                    it.disk.set_now(Timestamp::new(i64::MAX / 2));
                    it.harm(file, harm);
                });
                replica.heal(&[]);
                let damage = replica.damage();
                assert_eq!(damage.len(), 1);
                let times = (0..=END).map(|time| OffsetQuery::AtOrAfter(Timestamp::new(time)));
                for query in times.chain([OffsetQuery::MaxTimestamp]) {
                    let context = format!("{moment:?}, {harm:?}, {query:?}");
                    let search = LogSearch { log: LOG, query, upper: at(END), skips_damage: true };
                    let found = replica.node().find_offset(&search).expect(&context);
                    let expected = source.node().find_offset(&search).unwrap();
                    if expected.is_some_and(|it| damage[0].contains(&it.offset.get())) {
                        assert!(found.is_some_and(|it| it.offset.get() >= damage[0].end), "{context}");
                    } else {
                        assert_eq!(found, expected, "{context}");
                    }
                }
            }
        }
    }
}
