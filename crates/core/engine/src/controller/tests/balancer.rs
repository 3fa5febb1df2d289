//! When the balancer acts at all. The simulator tests its moves.

use ottla_protocol::messages::broker_registration_request::Feature;

use super::cluster::{Cluster, listener};
use crate::interface::peer::Link;
use crate::metadata::OTTLA_BROKER;

#[test]
fn a_round_begins_only_if_the_mode_is_on_and_no_broker_runs_apache_kafka() {
    for (mode, is_ottla, expected) in [("on", true, true), ("on", false, false), ("recommend", true, false)] {
        let mut cluster = Cluster::with(&[], &[("ottla.balancer.mode", mode), ("ottla.balancer.interval.ms", "100")]);
        let mut registration = Cluster::registration(2, 102);
        registration.listeners.push(listener(2));
        if is_ottla {
            registration.features.push(Feature { name: OTTLA_BROKER.into(), ..Default::default() });
        }
        cluster.register(registration);
        cluster.send_heartbeat(2);
        cluster.node.advance_with_ticks(1000);
        assert_eq!(cluster.node.calls.iter().any(|call| call.id.link == Link::Balancer), expected, "{mode} {is_ottla}");
    }
}
