//! Tests for broker and controller registration, and its effect on partitions.

use alloc::vec;

use ottla_protocol::ErrorCode;
use ottla_protocol::ids::{NodeId, Uuid};
use ottla_protocol::messages::{
    BrokerRegistrationRequest, ControllerRegistrationRequest, ResponseBody, controller_registration_request,
};

use super::cluster::{Cluster, log_dir};

#[test]
fn new_broker_is_fenced_and_its_epoch_is_the_registration_offset() {
    let mut cluster = Cluster::new(&[]);
    let end_offset = cluster.node.image().end_offset;
    let response = cluster.register(Cluster::registration(2, 7));
    assert_eq!((response.error_code, response.broker_epoch), (0, end_offset.get()));
    let broker = &cluster.node.image().brokers[&NodeId::new(2)];
    assert!(broker.is_fenced && broker.incarnation_id == Uuid::from_u128(7));
}

#[test]
fn another_controller_registers_with_the_active_one() {
    let mut cluster = Cluster::new(&[]);
    let listener = controller_registration_request::Listener { port: 9193, ..Default::default() };
    let request = ControllerRegistrationRequest {
        controller_id: 7,
        incarnation_id: Uuid::from_u128(9),
        listeners: vec![listener],
        ..Default::default()
    };
    let ResponseBody::ControllerRegistration(response) = cluster.request(request) else { panic!() };
    assert_eq!(response.error_code, 0);
    let registered = &cluster.node.image().controllers[&NodeId::new(7)];
    assert_eq!((registered.incarnation_id, registered.end_points[0].port), (Uuid::from_u128(9), 9193));
}

#[test]
fn invalid_registrations_are_rejected() {
    let mut cluster = Cluster::new(&[2]);
    let good = Cluster::registration(3, 7);
    let mut old = good.clone();
    let level = old.features.iter_mut().find(|feature| feature.name == "metadata.version").unwrap();
    level.max_supported_version = 32;
    let mut missing_feature = good.clone();
    missing_feature.features.retain(|feature| feature.name != "group.version");
    let cases = [
        (BrokerRegistrationRequest { cluster_id: "other".into(), ..good.clone() }, ErrorCode::InconsistentClusterId),
        (BrokerRegistrationRequest { is_migrating_zk_broker: true, ..good.clone() }, ErrorCode::BrokerIdNotRegistered),
        (BrokerRegistrationRequest { log_dirs: vec![], ..good.clone() }, ErrorCode::InvalidRegistration),
        (
            BrokerRegistrationRequest { log_dirs: vec![Uuid::from_u128(1)], ..good.clone() },
            ErrorCode::InvalidRegistration,
        ),
        (BrokerRegistrationRequest { log_dirs: vec![log_dir(3); 2], ..good.clone() }, ErrorCode::InvalidRegistration),
        (BrokerRegistrationRequest { log_dirs: vec![log_dir(2)], ..good.clone() }, ErrorCode::InvalidRegistration),
        (old, ErrorCode::UnsupportedVersion),
        (missing_feature, ErrorCode::UnsupportedVersion),
        // Broker 1 runs on the controller's node.
        (Cluster::registration(1, 7), ErrorCode::DuplicateBrokerRegistration),
        (Cluster::registration(2, 7), ErrorCode::DuplicateBrokerRegistration),
    ];
    let end_offset = cluster.node.image().end_offset;
    for (request, code) in cases {
        assert_eq!(cluster.register(request.clone()).error_code, code.code(), "{request:?}");
    }
    assert_eq!(cluster.node.image().end_offset, end_offset, "nothing was written");
    assert_eq!(cluster.register(good).error_code, 0);
}

#[test]
fn broker_id_is_reusable_after_session_expiry_or_shutdown() {
    let mut cluster = Cluster::new(&[2, 3]);
    cluster.node.advance_with_ticks(8000);
    cluster.send_heartbeat(2);
    cluster.node.advance_with_ticks(2000);
    assert_eq!(cluster.register_new_incarnation(3, false).error_code, 0, "broker 3 sent no heartbeat for ten seconds");
    assert_eq!(cluster.register_new_incarnation(2, false).error_code, ErrorCode::DuplicateBrokerRegistration.code());
    assert!(cluster.heartbeat(2, |request| request.want_shut_down = true).should_shut_down);
    assert_eq!(cluster.register_new_incarnation(2, true).error_code, 0);
}

#[test]
fn same_incarnation_keeps_its_epoch_and_partitions() {
    let mut cluster = Cluster::new(&[2, 3]);
    cluster.create("orders", &[&[2, 3]]);
    let epoch = cluster.brokers[&2].epoch;
    let again = BrokerRegistrationRequest { rack: Some("b".into()), ..Cluster::registration(2, 101) };
    assert_eq!(cluster.register(again).broker_epoch, epoch);
    let broker = &cluster.node.image().brokers[&NodeId::new(2)];
    assert_eq!((broker.rack.as_deref(), broker.is_fenced), (Some("b"), false));
    assert_eq!(cluster.state("orders", 0), (Some(2), vec![2, 3], vec![]));
}

#[test]
fn new_incarnation_leaves_every_isr_and_stays_in_elr_only_after_clean_shutdown() {
    for is_clean in [true, false] {
        let mut cluster = Cluster::new(&[2, 3]);
        cluster.create("shared", &[&[2, 3]]);
        cluster.create("alone", &[&[2]]);
        cluster.heartbeat(2, |request| request.want_fence = true);
        assert_eq!(cluster.state("shared", 0), (Some(3), vec![3], vec![2]));
        assert_eq!(cluster.state("alone", 0), (None, vec![], vec![2]));
        cluster.node.advance_with_ticks(9000);
        cluster.send_heartbeat(3);
        assert_eq!(cluster.register_new_incarnation(2, is_clean).error_code, 0);
        let eligible = if is_clean { vec![2] } else { vec![] };
        assert_eq!(cluster.state("shared", 0), (Some(3), vec![3], eligible.clone()));
        assert_eq!(cluster.state("alone", 0), (None, vec![], eligible));
        // A sole replica is re-elected even after an unclean shutdown, because no other replica has the records.
        cluster.send_heartbeat(2);
        assert_eq!(cluster.state("alone", 0), (Some(2), vec![2], vec![]));
        assert_eq!(cluster.partition("alone", 0).leader_recovery_state, i8::from(!is_clean));
    }
}
