use alloc::sync::Arc;
use alloc::vec;
use alloc::vec::Vec;

use bytes::Bytes;
use ottla_access::Principal;
use ottla_protocol::ErrorCode;
use ottla_protocol::ids::{BrokerEpoch, LeaderEpoch, LogId, NodeId, Offset, PartitionId, TopicId};
use ottla_protocol::messages::FetchRequest;
use ottla_protocol::messages::fetch_request::{FetchPartition, FetchTopic};
use ottla_protocol::records::Records;
use ottla_storage_api::log::{OffsetAndEpoch, ReadSlice};
use proptest::prelude::*;

use super::followers::Follower;
use super::partition::{PartitionLookup, Redirect};
use super::session::CachedPartition;
use super::{FetchRequester, SessionCache, SessionUse, Slot};
use crate::api::MAX_PARTITIONS_PER_FETCH;
use crate::interface::event::Isolation;
use crate::interface::input::{ConnectionId, Origin, RequestId};
use crate::primitives::time::Mono;

const NOW: Mono = Mono::from_micros(0);
const REQUEST: RequestId = RequestId(1);

fn consumer() -> FetchRequester {
    let origin = Origin {
        connection: ConnectionId(1),
        listener: "PLAINTEXT".into(),
        dialled: ("localhost".into(), 9092),
        peer: "localhost".into(),
        address: [127, 0, 0, 1].into(),
        principal: Principal::anonymous(),
    };
    let origin = Arc::new(origin);
    let isolation = Isolation::ReadUncommitted;
    FetchRequester {
        origin,
        version: 12,
        isolation,
        follower: None,
        is_impostor: false,
        is_repair: false,
        restore_id: None,
        rack: "".into(),
    }
}

fn follower() -> FetchRequester {
    FetchRequester { follower: Some(Follower { node: NodeId::new(2), broker_epoch: None }), ..consumer() }
}

fn log(partition: i32) -> LogId {
    LogId { topic_id: TopicId::from_u128(7), partition: PartitionId::new(partition) }
}

fn request(session_id: i32, session_epoch: i32, partitions: &[i32]) -> FetchRequest {
    let partition = |p: &i32| FetchPartition { partition: *p, partition_max_bytes: 1, ..Default::default() };
    let partitions = partitions.iter().map(partition).collect();
    let topics = vec![FetchTopic { topic: "orders".into(), partitions, ..Default::default() }];
    FetchRequest { session_id, session_epoch, topics, ..Default::default() }
}

/// Gives a slot the result of a lookup, and of a read if it `has_records`.
fn serve(slot: &mut Slot, has_records: bool) {
    let end = Offset::new(5);
    slot.lookup = Ok(PartitionLookup {
        log: log(slot.request.partition),
        from: end,
        bound: end,
        high_watermark: end,
        last_stable_offset: end,
        log_start_offset: Offset::ZERO,
        erased_below: Offset::ZERO,
        redirect: None,
    });
    slot.read = has_records.then(|| ReadSlice::new(Records::Memory(Bytes::from_static(b"batch")), end, None));
}

/// Runs one fetch in which the `with_records` partitions return records, and no partition becomes idle. Returns the
/// session, the visited partitions in serving order, and the partitions that have changed.
fn round(cache: &mut SessionCache, request: FetchRequest, with_records: &[i32]) -> (SessionUse, Vec<i32>, Vec<i32>) {
    round_with(cache, request, |slot| serve(slot, with_records.contains(&slot.request.partition)), |_| false)
}

fn round_with(
    cache: &mut SessionCache,
    request: FetchRequest,
    set_result: impl Fn(&mut Slot),
    is_idle: impl Fn(i32) -> bool,
) -> (SessionUse, Vec<i32>, Vec<i32>) {
    let (used, mut slots) = cache.resolve(REQUEST, request, &consumer(), NOW).unwrap();
    slots.iter_mut().for_each(set_result);

    let changed = slots.iter().filter(|slot| cache.session_of(used).unwrap().record_result(slot));
    let changed = changed.map(|slot| slot.request.partition).collect();
    let idle_log = |_: &_, it: &CachedPartition| is_idle(it.request.partition).then(|| log(it.request.partition));
    cache.finish(used, &slots, idle_log);
    (used, slots.iter().map(|slot| slot.request.partition).collect(), changed)
}

/// Runs one fetch after which all visited partitions are idle. Returns the session id and the visited partitions.
fn idle_round(cache: &mut SessionCache, request: FetchRequest) -> (i32, Vec<i32>) {
    let (used, visited, _) = round_with(cache, request, |slot| serve(slot, false), |_| true);
    (used.id(), visited)
}

#[test]
fn restarted_follower_closes_only_its_own_earlier_sessions() {
    let mut cache = SessionCache::new(10, u64::MAX, 1);
    let sessions = [(2, 5), (3, 5), (2, 6), (2, 6)].map(|(node, epoch)| {
        let follower = Some(Follower { node: NodeId::new(node), broker_epoch: Some(BrokerEpoch::new(epoch)) });
        cache.resolve(REQUEST, request(0, 0, &[0]), &FetchRequester { follower, ..consumer() }, NOW).unwrap().0
    });
    assert_eq!(sessions.map(|it| cache.session_of(it).is_some()), [false, true, true, true]);
}

#[test]
fn request_visits_only_changed_and_listed_partitions() {
    let mut cache = SessionCache::new(10, u64::MAX, 1);
    let (id, _) = idle_round(&mut cache, request(0, 0, &[0, 1, 2, 3]));
    assert_eq!(idle_round(&mut cache, request(id, 1, &[])).1, [0; 0]);
    assert_eq!(cache.activate_where(log(2), |_, _| false), []);
    assert_eq!(cache.activate_where(log(3), |_, _| true), [(REQUEST, 1)]);
    assert_eq!(cache.activate_where(log(3), |_, _| true), []);
    assert_eq!(idle_round(&mut cache, request(id, 2, &[1])).1, [1, 3]);
}

#[test]
fn request_with_other_parameters_visits_all_partitions() {
    let mut cache = SessionCache::new(10, u64::MAX, 1);
    let (id, _) = idle_round(&mut cache, request(0, 0, &[0, 1]));
    let other = FetchRequester { isolation: Isolation::ReadCommitted, ..consumer() };
    assert_eq!(cache.resolve(REQUEST, request(id, 1, &[]), &other, NOW).unwrap().1.len(), 2);
}

#[test]
fn closed_session_leaves_no_idle_partitions_behind() {
    let mut cache = SessionCache::new(10, u64::MAX, 1);
    let (id, _) = idle_round(&mut cache, request(0, 0, &[0, 1]));
    cache.resolve(REQUEST, request(id, -1, &[]), &consumer(), NOW).unwrap();
    assert_eq!(cache.idle_partitions().count(), 0);
}

#[test]
fn active_partitions_take_turns_if_they_do_not_fit_in_one_request() {
    let mut cache = SessionCache::new(10, u64::MAX, 1);
    let limit = i32::try_from(MAX_PARTITIONS_PER_FETCH).unwrap();
    let mut round = |request| {
        let (used, slots) = cache.resolve(REQUEST, request, &follower(), NOW).unwrap();
        cache.finish(used, &slots, |_, _| None);
        (used.id(), slots.iter().map(|it| it.request.partition).collect::<Vec<_>>())
    };
    let (id, _) = round(request(0, 0, &Vec::from_iter(0..limit)));
    assert!(round(request(id, 1, &[limit, limit + 1])).1.into_iter().eq(0..limit));
    assert_eq!(round(request(id, 2, &[])).1[..3], [limit, limit + 1, 0]);
}

#[test]
fn session_of_a_consumer_cannot_outgrow_one_request() {
    let mut cache = SessionCache::new(10, u64::MAX, 1);
    let limit = i32::try_from(MAX_PARTITIONS_PER_FETCH).unwrap();
    let (id, _) = idle_round(&mut cache, request(0, 0, &Vec::from_iter(0..limit)));
    let code = cache.resolve(REQUEST, request(id, 1, &[limit]), &consumer(), NOW).unwrap_err();
    assert_eq!((code, cache.idle_partitions().count()), (ErrorCode::FetchSessionIdNotFound, 0));
}

#[test]
fn follower_evicts_a_consumer_from_a_full_cache() {
    let mut cache = SessionCache::new(1, u64::MAX, 1);
    let mut gets_session =
        |it: &FetchRequester| cache.resolve(REQUEST, request(0, 0, &[0]), it, NOW).unwrap().0.id() != 0;
    let results = [&consumer(), &consumer(), &follower(), &follower(), &consumer()].map(&mut gets_session);
    assert_eq!(results, [true, false, true, false, false]);
}

#[test]
fn partitions_that_returned_records_move_to_the_end() {
    let mut cache = SessionCache::new(10, u64::MAX, 1);
    let (session, order, _) = round(&mut cache, request(0, 0, &[0, 1, 2]), &[0]);
    assert_eq!(order, [0, 1, 2]);
    let id = session.id();
    let (_, order, included) = round(&mut cache, request(id, 1, &[]), &[1]);
    assert_eq!((order, included), (vec![1, 2, 0], vec![1]));
    let (_, order, _) = round(&mut cache, request(id, 2, &[3]), &[]);
    assert_eq!(order, [2, 0, 1, 3]);
}

#[test]
fn partition_is_included_again_after_an_error() {
    let mut cache = SessionCache::new(10, u64::MAX, 1);
    let (session, ..) = round(&mut cache, request(0, 0, &[0]), &[]);
    let failed = |slot: &mut Slot| slot.lookup = Err(ErrorCode::NotLeaderOrFollower);
    assert_eq!(round_with(&mut cache, request(session.id(), 1, &[]), failed, |_| false).2, [0]);
    let (_, _, included) = round(&mut cache, request(session.id(), 2, &[]), &[]);
    assert_eq!(included, [0]);
    let (_, _, included) = round(&mut cache, request(session.id(), 3, &[]), &[]);
    assert_eq!(included, [0; 0]);
}

/// A follower ignores the high watermark in a response with a diverging epoch, so the next response must repeat it.
#[test]
fn high_watermark_is_resent_after_diverging_epoch() {
    let mut cache = SessionCache::new(10, u64::MAX, 1);
    let (session, ..) = round(&mut cache, request(0, 0, &[0]), &[]);
    let diverging_epoch = OffsetAndEpoch { leader_epoch: LeaderEpoch::new(1), end_offset: Offset::new(3) };
    let diverging = |slot: &mut Slot| {
        serve(slot, false);
        slot.lookup.as_mut().unwrap().redirect = Some(Redirect::Diverging(diverging_epoch));
    };
    assert_eq!(round_with(&mut cache, request(session.id(), 1, &[]), diverging, |_| false).2, [0]);
    let (_, _, included) = round(&mut cache, request(session.id(), 2, &[]), &[]);
    assert_eq!(included, [0]);
}

#[test]
fn full_fetch_replaces_the_existing_session() {
    let mut cache = SessionCache::new(1, u64::MAX, 1);
    let (first, ..) = round(&mut cache, request(0, 0, &[0]), &[]);
    let (second, ..) = round(&mut cache, request(first.id(), 0, &[1]), &[]);
    assert!(second.id() > 0, "the old session's slot is reused");
    let code = cache.resolve(REQUEST, request(first.id(), 1, &[]), &consumer(), NOW).unwrap_err();
    assert_eq!(code, ErrorCode::FetchSessionIdNotFound);
}

proptest! {
    /// After any sequence of requests, client and cache have the same partitions, and the epoch increases by one per
    /// request.
    #[test]
    fn client_and_cache_agree_on_session_partitions(
        steps in proptest::collection::vec((proptest::collection::btree_set(0i32..6, 0..4), any::<bool>()), 1..20),
    ) {
        let mut cache = SessionCache::new(10, u64::MAX, 1);
        let mut known = ottla_collections::OrdSet::from([0]);
        let (session, ..) = round(&mut cache, request(0, 0, &[0]), &[]);
        for (index, (partitions, forget)) in steps.into_iter().enumerate() {
            let epoch = i32::try_from(index).unwrap() + 1;
            let list: Vec<_> = partitions.iter().copied().collect();
            let mut next = request(session.id(), epoch, if forget { &[] } else { &list });
            if forget {
                known.retain(|partition| !partitions.contains(partition));
                next.forgotten_topics_data.push(ottla_protocol::messages::fetch_request::ForgottenTopic {
                    topic: "orders".into(),
                    partitions: list,
                    ..Default::default()
                });
            } else {
                known.extend(partitions);
            }
            let (used, mut order, _) = round(&mut cache, next, &[]);
            order.sort_unstable();
            prop_assert_eq!(order, known.iter().copied().collect::<Vec<_>>());
            if known.is_empty() {
                prop_assert_eq!(used, SessionUse::None);
                break;
            }
            prop_assert_eq!(used, SessionUse::Continued(session.id(), REQUEST));
        }
    }
}
