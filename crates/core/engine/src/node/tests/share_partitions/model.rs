//! Checks random histories against a model that tracks each offset.

use alloc::vec::Vec;

use ottla_protocol::ErrorCode;
use proptest::prelude::*;

use super::*;

const LIMIT: i16 = 5;

#[derive(Debug, Clone)]
enum Op {
    Append(i64),
    Fetch { member: usize, max_records: i32, is_exact: bool },
    Ack { member: usize, first: usize, count: usize, kind: i8 },
    Disconnect(usize),
    ExpireLocks,
    Restart,
}

#[derive(Debug, Clone, Default)]
struct Record {
    holder: Option<usize>,
    delivery_count: i16,
    is_finished: bool,
}

fn ops() -> impl Strategy<Value = Vec<Op>> {
    let op = prop_oneof![
        3 => (1..60_i64).prop_map(Op::Append),
        6 => (0..3_usize, 1..80, any::<bool>())
            .prop_map(|(member, max_records, is_exact)| Op::Fetch { member, max_records, is_exact }),
        6 => (0..3_usize, 0..50_usize, 1..50_usize, 0..4_i8)
            .prop_map(|(member, first, count, kind)| Op::Ack { member, first, count, kind }),
        1 => (0..3_usize).prop_map(Op::Disconnect),
        1 => Just(Op::ExpireLocks),
        1 => Just(Op::Restart),
    ];
    prop::collection::vec(op, 0..60)
}

fn release<'a>(records: impl Iterator<Item = &'a mut Record>) {
    records.for_each(|record| {
        record.holder = None;
        record.is_finished = record.delivery_count >= LIMIT;
    });
}

/// Applies a response to the model, and returns the acquired ranges.
fn fetch(m: &mut TestNode, members: &mut [Member], member: usize, records: &mut [Record]) -> Vec<Acquired> {
    let start = records.iter().take_while(|record| record.is_finished).count();
    let is_deliverable = |it: &Record| it.holder.is_none() && !it.is_finished;
    let has_work = records.iter().skip(start).take(100).any(is_deliverable);
    let ranges = members[member].fetch(m);
    assert!(!has_work || !ranges.is_empty(), "an available record is delivered");
    for (first, last, delivery_count) in &ranges {
        let [first, last] = [first, last].map(|offset| usize::try_from(*offset).unwrap());
        assert!(*delivery_count > 1 || first < start + 100, "the window is full");
        for record in &mut records[first..=last] {
            assert!(is_deliverable(record), "{record:?}");
            record.holder = Some(member);
            record.delivery_count += 1;
            assert_eq!(record.delivery_count, *delivery_count);
        }
    }
    ranges
}

proptest! {
    #![proptest_config(ProptestConfig::with_cases(40))]

    #[test]
    fn the_leader_agrees_with_the_model(ops in ops()) {
        let (mut m, log) = start(&[], &[("share.partition.max.record.locks", "100")]);
        let mut members = [0, 1, 2].map(|number| Member::new(number, log));
        let mut records = Vec::<Record>::new();
        for op in ops.into_iter().chain([Op::Restart]) {
            match op {
                Op::Append(count) => {
                    append(&mut m, 0, count);
                    records.extend((0..count).map(|_| Record::default()));
                }
                Op::Fetch { member, max_records, is_exact } => {
                    let template = &mut members[member].template;
                    template.max_records = max_records;
                    template.share_acquire_mode = is_exact.into();
                    let acquired = fetch(&mut m, &mut members, member, &mut records);
                    let count: i64 = acquired.iter().map(|it| it.1 - it.0 + 1).sum();
                    prop_assert!(!is_exact || count <= max_records.into());
                }
                Op::Ack { member, first, count, kind } => {
                    let held = (0..).zip(&mut records).filter(|(_, record)| record.holder == Some(member));
                    let (offsets, held): (Vec<i64>, Vec<_>) = held.skip(first % 7).take(count).unzip();
                    if !held.is_empty() {
                        let acks: Vec<_> = offsets.iter().map(|offset| (*offset, *offset, kind)).collect();
                        prop_assert_eq!(members[member].ack(&mut m, &acks), ErrorCode::None);
                    }
                    for record in held {
                        record.holder = None;
                        record.is_finished = kind != RELEASE || record.delivery_count >= LIMIT;
                    }
                }
                Op::Disconnect(member) => {
                    members[member].disconnect(&mut m);
                    release(records.iter_mut().filter(|record| record.holder == Some(member)));
                }
                Op::ExpireLocks => {
                    m.advance(LOCK_MS + 1);
                    release(records.iter_mut().filter(|record| record.holder.is_some()));
                }
                Op::Restart => {
                    m.restart();
                    members.iter_mut().for_each(|member| member.template.share_session_epoch = 0);
                    for record in records.iter_mut().filter(|record| record.holder.is_some()) {
                        record.holder = None;
                        record.delivery_count -= 1;
                    }
                }
            }
            let start = records.iter().take_while(|record| record.is_finished).count();
            let finished = records[start..].iter().filter(|record| record.is_finished).count();
            prop_assert_eq!(stored(&mut m, log), (start.try_into().unwrap(), finished.try_into().unwrap()));
        }
        while records.iter().any(|record| !record.is_finished) {
            let acquired = fetch(&mut m, &mut members, 0, &mut records);
            let acks: Vec<_> = acquired.iter().map(|it| (it.0, it.1, ACCEPT)).collect();
            prop_assert_eq!(members[0].ack(&mut m, &acks), ErrorCode::None);
            records.iter_mut().for_each(|record| record.is_finished |= record.holder.take().is_some());
        }
        prop_assert_eq!(stored(&mut m, log), (records.len().try_into().unwrap(), 0));
    }
}
