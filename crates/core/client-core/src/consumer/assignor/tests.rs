use alloc::string::ToString;

use proptest::prelude::*;

use super::*;

fn counts(sizes: &[u32]) -> PartitionCounts {
    ["a", "b", "c"].map(Arc::from).into_iter().zip(sizes.iter().copied()).collect()
}

/// Returns `count` members subscribed to all topics. The first members own the assignments in `owned`.
fn members(count: usize, counts: &PartitionCounts, owned: &[Assignment]) -> Vec<Subscription> {
    let member = |at| Subscription {
        topics: counts.keys().cloned().collect(),
        owned: owned.get(at).cloned().unwrap_or_default(),
        generation: Some(1),
    };
    (0..count).map(member).collect()
}

#[test]
fn range_and_round_robin_match_kafka() {
    let counts = counts(&[3, 3]);
    for (assignor, expected) in
        [(Assignor::Range, ["a-0 a-1 b-0 b-1", "a-2 b-2"]), (Assignor::RoundRobin, ["a-0 a-2 b-1", "a-1 b-0 b-2"])]
    {
        let show = |it: &Assignment| it.iter().map(ToString::to_string).collect::<Vec<_>>().join(" ");
        assert_eq!(assignor.assign(&members(2, &counts, &[]), &counts).iter().map(show).collect::<Vec<_>>(), expected);
    }
}

#[test]
fn newer_generation_claim_wins_and_tied_claims_are_revoked() {
    let counts = counts(&[1]);
    let claim = Assignment::from([TopicPartition::new("a", 0)]);
    let mut members = members(2, &counts, &[claim.clone(), claim.clone()]);
    assert!(Assignor::CooperativeSticky.assign(&members, &counts).iter().all(Assignment::is_empty));
    members[1].generation = Some(2);
    assert_eq!(Assignor::CooperativeSticky.assign(&members, &counts), [Assignment::new(), claim]);
}

proptest! {
    #[test]
    fn every_partition_is_assigned_to_one_subscriber(
        assignor in prop::sample::select(vec![Assignor::Range, Assignor::RoundRobin, Assignor::Sticky]),
        sizes in [0..9_u32, 0..9, 0..9],
        topics in prop::collection::vec(prop::sample::subsequence(vec!["a", "b", "c"], 0..=3), 0..6),
    ) {
        let counts = counts(&sizes);
        let earlier = Assignor::Range.assign(&members(3, &counts, &[]), &counts);
        let mut members = members(topics.len(), &counts, &earlier);
        members.iter_mut().zip(&topics).for_each(|(it, topics)| it.topics.retain(|topic| topics.contains(&&**topic)));
        let assignments = assignor.assign(&members, &counts);
        for partition in counts.iter().flat_map(|(topic, count)| partitions(topic, *count)) {
            let reads = |member: &Subscription| member.topics.contains(&partition.topic);
            let owners = members.iter().zip(&assignments).filter(|(_, it)| it.contains(&partition));
            let owners: Vec<_> = owners.map(|(member, _)| reads(member)).collect();
            prop_assert_eq!(owners, vec![true; usize::from(members.iter().any(reads))]);
        }
    }

    #[test]
    fn cooperative_rebalance_takes_two_rounds_and_minimizes_moves(sizes in [0..20_u32, 0..9], from in 1..7_usize, to in 1..7_usize) {
        let counts = counts(&sizes);
        let round = |count, owned: &[_]| Assignor::CooperativeSticky.assign(&members(count, &counts, owned), &counts);
        let mut before = round(from, &[]);
        before.truncate(to);
        let first = round(to, &before);
        for (member, assignment) in first.iter().enumerate() {
            prop_assert!(before.iter().enumerate().all(|(other, owned)| other == member || owned.is_disjoint(assignment)));
        }
        let second = round(to, &first);
        let total = (sizes[0] + sizes[1]) as usize;
        prop_assert_eq!(second.iter().flatten().count(), total);
        prop_assert!(second.iter().all(|it| (total / to..=total.div_ceil(to)).contains(&it.len())));
        let kept: usize = before.iter().zip(&second).map(|(old, new)| old.intersection(new).count()).sum();
        let above_share = before.iter().filter(|it| it.len() > total / to).count().min(total % to);
        prop_assert_eq!(kept, before.iter().map(|it| it.len().min(total / to)).sum::<usize>() + above_share);
    }
}
