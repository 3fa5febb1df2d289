//! A broker that has withdrawn gets probes until it returns, although no request to it has failed (ADR 0032).

use ottla_protocol::messages::{FetchResponse, RequestBody};

use super::Fixture;
use crate::controller::tests::alter_partition::assign;
use crate::controller::tests::cluster::log_dir;
use crate::metadata::LOST_DIRECTORY;

/// Waits for longer than the interval of the probes, and responds to the probe if there is one.
fn is_probed(f: &mut Fixture) -> bool {
    f.cluster.node.advance_with_ticks(3000);
    let Some(call) = f.cluster.node.calls.pop() else { return false };
    assert!(matches!(&call.body, RequestBody::Fetch(it) if it.topics.is_empty()), "{call:?}");
    f.respond(&call, FetchResponse::default());
    true
}

#[test]
fn a_withdrawn_broker_is_probed_whenever_it_is_unfenced() {
    let mut f = Fixture::new(&[1, 2]);
    assert_eq!(assign(&mut f.cluster, 2, f.log.topic_id, LOST_DIRECTORY, 0), 0);
    assert!(is_probed(&mut f));
    assert!(is_probed(&mut f));
    f.fence(2);
    // One more may have been in flight.
    is_probed(&mut f);
    assert!(!is_probed(&mut f));
    f.cluster.send_heartbeat(2);
    assert!(is_probed(&mut f));
    assert_eq!(assign(&mut f.cluster, 2, f.log.topic_id, log_dir(2), 0), 0);
    f.cluster.send_heartbeat(2);
    is_probed(&mut f);
    assert!(!is_probed(&mut f));
}
