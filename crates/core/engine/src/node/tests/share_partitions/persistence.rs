//! What survives a restart, a failed write and a reset.

use ottla_protocol::ErrorCode;

use super::*;

/// KAFKA-18494, KAFKA-19632, KAFKA-19954.
#[test]
fn a_restart_redelivers_exactly_the_unfinished_records() {
    let (mut m, log) = start(&[], &[]);
    append(&mut m, 0, 12);
    let mut member = Member::new(1, log).limited(10);
    member.fetch(&mut m);
    assert_eq!(member.ack(&mut m, &[(0, 1, ACCEPT), (4, 4, REJECT), (5, 6, RELEASE), (8, 8, ACCEPT)]), ErrorCode::None);
    m.restart();
    let mut member = Member::new(1, log).limited(3);
    assert_eq!(member.fetch(&mut m), [(2, 3, 1), (5, 5, 2)]);
    assert_eq!(member.fetch(&mut m), [(6, 6, 2), (7, 7, 1), (9, 9, 1)]);
    assert_eq!(member.fetch(&mut m), [(10, 11, 1)]);
}

/// KAFKA-19436, KAFKA-19463, KAFKA-19476.
#[test]
fn acknowledgements_are_confirmed_only_by_their_write_and_survive_its_failure() {
    let (mut m, log) = start(&[], &[]);
    append(&mut m, 0, 6);
    let mut members = [1, 2, 3].map(|number| Member::new(number, log).limited(2));
    members.iter_mut().for_each(|member| _ = member.fetch(&mut m));
    m.hold(is_append);
    let first = members[1].begin_ack(&mut m, &[(2, 3, ACCEPT)]);
    let second = members[0].begin_ack(&mut m, &[(0, 1, ACCEPT)]);
    assert!(m.take_response(first).is_none() && m.take_response(second).is_none());
    m.advance(2 * LOCK_MS);
    assert_eq!([ack_result(&mut m, first), ack_result(&mut m, second)], [ErrorCode::CoordinatorNotAvailable; 2]);
    assert!(m.take_events().contains(&"share.state.failed"));
    let waiting = members[0].wait(&mut m, &[]);
    assert!(m.take_response(waiting).is_none(), "nothing is delivered while the state cannot be written");
    m.release();
    m.advance(1000);
    assert_eq!(acquired(&mut m, waiting), [(4, 5, 2)]);
    assert_eq!(stored(&mut m, log), (4, 0));
}

#[test]
fn the_start_offset_is_chosen_once() {
    for (reset, first) in [("earliest", 0), ("by_duration:PT1H", 0), ("by_duration:PT1M", 5), ("latest", 5)] {
        let (mut m, log) = start(&[], &[("share.auto.offset.reset", reset)]);
        initialize(&mut m, log, 2, -1);
        append(&mut m, 0, 5);
        m.advance(120_000);
        Member::new(1, log).fetch(&mut m);
        m.restart();
        append(&mut m, 0, 5);
        assert_eq!(Member::new(1, log).fetch(&mut m), [(first, 9, 1)], "{reset}");
    }
}

/// KAFKA-20910.
#[test]
fn a_reset_takes_effect_although_a_session_keeps_the_old_state_loaded() {
    let (mut m, log) = start(&[], &[]);
    append(&mut m, 0, 10);
    let mut stale = Member::new(1, log);
    stale.fetch(&mut m);
    assert_eq!(stale.ack(&mut m, &[(0, 8, ACCEPT)]), ErrorCode::None);
    initialize(&mut m, log, 2, 4);
    assert_eq!(Member::new(2, log).fetch(&mut m), [(4, 9, 1)]);
    assert_eq!(stale.ack(&mut m, &[(9, 9, ACCEPT)]), ErrorCode::InvalidRecordState);
}

#[test]
fn a_recreated_group_does_not_inherit_the_state_that_a_session_keeps_loaded() {
    let (mut m, log) = start(&[], &[("share.auto.offset.reset", "earliest")]);
    append(&mut m, 0, 10);
    let mut stale = Member::new(1, log);
    stale.fetch(&mut m);
    assert_eq!(stale.ack(&mut m, &[(0, 9, ACCEPT)]), ErrorCode::None);
    share_state::run(&mut m, log, StateOperation::Delete).unwrap();
    initialize(&mut m, log, 1, -1);
    assert_eq!(Member::new(2, log).fetch(&mut m), [(0, 9, 1)]);
}

#[test]
fn a_leader_that_has_a_successor_confirms_nothing() {
    let (mut m, log) = start(&[], &[]);
    append(&mut m, 0, 10);
    let mut member = Member::new(1, log);
    member.fetch(&mut m);
    share_state::run(&mut m, log, share_state::read(9)).unwrap();
    assert_eq!(member.ack(&mut m, &[(0, 9, ACCEPT)]), ErrorCode::NotLeaderOrFollower);
    let id = member.wait(&mut m, &[]);
    assert_eq!(code(response(&mut m, id).responses[0].partitions[0].error_code), ErrorCode::NotLeaderOrFollower);
    assert_eq!(stored(&mut m, log), (0, 0));
}

#[test]
fn missing_state_is_reported() {
    let (mut m, log) = start(&[], &[]);
    share_state::run(&mut m, log, StateOperation::Delete).unwrap();
    m.take_events();
    let id = Member::new(1, log).wait(&mut m, &[]);
    assert_ne!(response(&mut m, id).responses[0].partitions[0].error_code, 0);
    assert!(m.take_events().contains(&"share.state.failed"));
}

#[test]
fn the_records_that_take_the_offsets_of_lost_ones_are_delivered_once() {
    let (mut m, log) = start(&[], &[]);
    append(&mut m, 0, 2);
    m.configure_topic("jobs", crate::config::topic::FLUSH_BEFORE_ACK, "false");
    append(&mut m, 0, 4);

    let mut member = Member::new(1, log);
    assert_eq!(member.fetch(&mut m), [(0, 5, 1)]);
    assert_eq!(member.ack(&mut m, &[(0, 2, ACCEPT), (4, 5, ACCEPT)]), ErrorCode::None);

    m.cut_power();
    m.configure_topic("jobs", crate::config::topic::FLUSH_BEFORE_ACK, "true");
    append(&mut m, 0, 5);
    let mut member = Member::new(1, log);
    assert_eq!(member.fetch(&mut m), [(2, 6, 1)]);
    assert_eq!(member.ack(&mut m, &[(2, 6, ACCEPT)]), ErrorCode::None);

    m.restart();
    assert_eq!(Member::new(1, log).fetch(&mut m), []);
}
