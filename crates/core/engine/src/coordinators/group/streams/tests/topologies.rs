//! Validation of topologies, and the partition counts of internal topics.

use alloc::format;
use alloc::string::String;
use alloc::vec;
use alloc::vec::Vec;

use ottla_protocol::ErrorCode;
use ottla_protocol::messages::streams_group_heartbeat_request::{CopartitionGroup, Subtopology};

use super::harness::{Harness, internal, subtopology};

/// Joins with a topology, given the topics `two` and `six`. Returns the topics to create, or the error or status.
fn join(subtopologies: Vec<Subtopology>) -> Result<String, String> {
    let mut h = Harness::new(1);
    h.set_topics(&[("two", 2), ("six", 6)]);
    h.topology.subtopologies = subtopologies;
    let response = h.heartbeat("a");
    if let Some(message) = response.error_message {
        assert_eq!(response.error_code, ErrorCode::StreamsInvalidTopology.code(), "{message}");
        return Err(message);
    }
    let topics: Vec<_> =
        h.last.topics_to_create.iter().map(|it| format!("{}={}", it.name, it.num_partitions)).collect();
    if topics.is_empty() { Err(response.status.unwrap().remove(0).status_detail) } else { Ok(topics.join(" ")) }
}

fn copartitioned(mut it: Subtopology) -> Subtopology {
    it.copartition_groups.push(CopartitionGroup {
        source_topics: (0..).take(it.source_topics.len()).collect(),
        repartition_source_topics: (0..).take(it.repartition_source_topics.len()).collect(),
        ..Default::default()
    });
    it
}

fn with_store(it: Subtopology, name: &str) -> Subtopology {
    Subtopology { state_changelog_topics: internal(&[name]), ..it }
}

fn fixed(mut it: Subtopology, partitions: i32) -> Subtopology {
    it.repartition_source_topics[0].partitions = partitions;
    it
}

#[test]
fn internal_topics_follow_their_inputs_and_their_copartition_group() {
    let writer = || subtopology("1", &["six"], &[], &["r"]);
    let other_writer = subtopology("2", &["two"], &[], &["q"]);
    for (topology, expected) in [
        (vec![with_store(subtopology("0", &[], &["r"], &[]), "s"), writer()], "r=6 s=6"),
        (vec![with_store(fixed(subtopology("0", &[], &["r"], &[]), 3), "s"), writer()], "r=3 s=3"),
        (vec![with_store(copartitioned(subtopology("0", &["two"], &["r"], &[])), "s"), writer()], "r=2 s=2"),
        (vec![copartitioned(subtopology("0", &[], &["q", "r"], &[])), writer(), other_writer], "q=6 r=6"),
        // As in Apache Kafka, `q` is decided before the count of `r` is known, unless the ids are in the other order.
        (vec![subtopology("0", &["two"], &["r"], &["q"]), writer(), subtopology("3", &[], &["q"], &[])], "r=6 q=2"),
        (vec![subtopology("2", &["two"], &["r"], &["q"]), writer(), subtopology("3", &[], &["q"], &[])], "r=6 q=6"),
    ] {
        assert_eq!(join(topology).as_deref(), Ok(expected));
    }
}

#[test]
fn unusable_topology_is_explained() {
    let reader = |name| subtopology("0", &[name], &[], &[]);
    let out_of_range = CopartitionGroup { source_topics: vec![1], ..Default::default() };
    let writer = subtopology("1", &["six"], &[], &["r"]);
    for (topology, expected) in [
        (vec![copartitioned(subtopology("0", &["two", "six"], &[], &[]))], "[{six=6, two=2}]"),
        (
            vec![copartitioned(fixed(subtopology("0", &["two"], &["r"], &[]), 3)), writer],
            "[3] of repartition topic [r]",
        ),
        (vec![with_store(reader("two"), "six")], "expected 2, found 6"),
        (vec![subtopology("0", &[], &["r"], &["r"])], "loops"),
        (vec![subtopology("0", &[], &["r"], &[])], "never used as a sink"),
        (vec![subtopology("0", &[], &[], &[])], "No source topics"),
        (vec![fixed(subtopology("0", &[], &["r"], &[]), i32::MAX)], "the limit is 100000"),
        (vec![fixed(subtopology("0", &[], &["r"], &[]), -1)], "negative"),
        (vec![reader("__consumer_offsets")], "prohibited"),
        (vec![reader("a b")], "not valid topic names"),
        (vec![reader("two"), reader("six")], "more than one subtopology"),
        (vec![Subtopology { copartition_groups: vec![out_of_range], ..reader("two") }], "not listed"),
        (vec![subtopology("0", &["two"; 60_000], &[], &[])], "message.max.bytes"),
    ] {
        let message = join(topology).unwrap_err();
        assert!(message.contains(expected), "{message}");
    }
}

/// A pass over all subtopologies per link of the chain would take millions of steps.
#[test]
fn long_chain_is_resolved_and_created_in_bounded_batches() {
    let link = |n: i32| subtopology(&format!("{n}"), &[], &[&format!("r{}", n + 1)], &[&format!("r{n}")]);
    let chain = (0..3_000).map(link).chain([subtopology("first", &["six"], &[], &["r3000"])]);
    let topics = join(chain.collect()).unwrap();
    assert!(topics.split(' ').all(|topic| topic.ends_with("=6")) && topics.split(' ').count() <= 50, "{topics}");
}
