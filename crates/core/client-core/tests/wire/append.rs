//! Tests of the producer's constant-time path, which does not step the producer.

use ottla_client_core::{AppendError, Appended, BatchId, Client as _, ProduceError, Producer, ProducerEvent, Record};
use ottla_protocol::ErrorCode;
use ottla_protocol::messages::{ProduceResponse, RequestBody};
use ottla_protocol::records::BatchView;

use crate::harness::{Harness, ReceivedRequest};
use crate::producer::{producer, respond, response};

fn append(it: &mut Harness<Producer>, partition: i32) -> Result<Appended, AppendError> {
    it.client.append(it.now, &Record::new("t").partition(partition).value("value"))
}

/// Returns the partition and the bytes of each batch in a request.
fn batches(received: &ReceivedRequest) -> Vec<(i32, Vec<u8>)> {
    let RequestBody::Produce(request) = &received.1.body else { panic!("{received:?}") };
    let partitions = request.topic_data.iter().flat_map(|topic| &topic.partition_data);
    partitions.map(|it| (it.index, it.records.as_ref().unwrap().in_memory().unwrap().to_vec())).collect()
}

#[test]
fn appended_records_have_no_events_and_need_one_step_per_batch() {
    let mut it = producer(&[]);
    for index in 0..100 {
        let appended = append(&mut it, 1).unwrap();
        assert_eq!((appended.batch, appended.index), (BatchId(1), index));
        assert_eq!((it.client.poll_event(), it.client.poll_effect()), (None, None));
        assert_eq!(it.client.next_deadline(), Some(5_000));
        it.now.mono_us += 10;
    }
    it.advance(4);
    respond(&mut it, Ok(7));
    assert!(it.client.has_completed(100));
    let events: Vec<_> = std::iter::from_fn(|| it.client.poll_event()).collect();
    assert!(matches!(events[..], [ProducerEvent::Sent { .. }, ProducerEvent::Acked { .. }]), "{events:?}");
}

#[test]
fn full_batch_requests_a_step_unless_its_leader_is_busy() {
    let mut it = producer(&[("batch.size", "0"), ("max.in.flight.requests.per.connection", "1")]);
    append(&mut it, 1).unwrap();
    assert_eq!(it.client.next_deadline(), Some(1));
    it.advance(0);
    let deadline_us = it.client.next_deadline();
    append(&mut it, 1).unwrap();
    assert_eq!(it.client.next_deadline(), deadline_us);
    respond(&mut it, Ok(0));
    assert_eq!(it.requests.len(), 1);
}

#[test]
fn lingering_batches_share_a_request_if_combining_is_enabled() {
    for (is_combined, expected) in [(false, vec![1, 1, 1]), (true, vec![3])] {
        let mut it = producer(&[]);
        if is_combined {
            it.client.combine_lingering_batches();
        }
        for partition in 0..3 {
            append(&mut it, partition).unwrap();
            it.advance(1);
        }
        it.advance(10);
        assert_eq!(it.requests.iter().map(|request| batches(request).len()).collect::<Vec<_>>(), expected);
    }
}

#[test]
fn full_buffer_blocks_and_ends_lingering() {
    let mut it = producer(&[("buffer.memory", "120"), ("linger.ms", "60000")]);
    (0..2).for_each(|_| assert!(append(&mut it, 1).is_ok()));
    assert_eq!(append(&mut it, 1), Err(AppendError::WouldBlock(ProduceError::BufferExhausted)));
    assert_eq!(it.client.next_deadline(), Some(1));
    it.advance(0);
    assert!(append(&mut it, 1).is_err());
    assert!(it.client.next_deadline() > Some(1), "a blocked caller must not make the producer spin");
    respond(&mut it, Ok(0));
    assert!(append(&mut it, 1).is_ok());
}

#[test]
fn missing_partition_blocks_without_spinning() {
    let mut it = producer(&[]);
    for needs_step in [true, false] {
        assert_eq!(append(&mut it, 3), Err(AppendError::WouldBlock(ProduceError::MetadataTimeout)));
        assert_eq!(it.client.next_deadline() == Some(1), needs_step);
        it.advance(0);
    }
    assert_eq!(it.client.record_count(), 0);
}

#[test]
fn batch_gets_a_new_producer_id_and_keeps_its_compressed_records() {
    let mut it = producer(&[("compression.type", "lz4")]);
    append(&mut it, 1).unwrap();
    let mut attempts = Vec::new();
    for error in [ErrorCode::NotEnoughReplicas, ErrorCode::UnknownProducerId, ErrorCode::NotEnoughReplicas] {
        it.advance(1_000);
        attempts.push(batches(&it.requests[0]).remove(0).1);
        respond(&mut it, Err(error));
    }
    assert_eq!(attempts[0], attempts[1]);
    let [old, new] = [1, 2].map(|attempt| BatchView::parse(&attempts[attempt]).unwrap());
    assert_ne!(old.header().producer_id, new.header().producer_id);
    assert_eq!(new.header().producer_id, it.client.producer_id());
    assert_eq!(new.check_crc(), Ok(()));
    assert_eq!(old.body(), new.body());
}

#[test]
fn throttled_connection_gets_no_requests_and_its_timeouts_are_extended() {
    let mut it = producer(&[("batch.size", "0"), ("acks", "1"), ("request.timeout.ms", "1000")]);
    (0..2).for_each(|_| assert!(append(&mut it, 1).is_ok()));
    it.advance(0);
    let first = it.requests.pop_front().unwrap();
    it.respond(&first, ProduceResponse { throttle_time_ms: 2_000, ..response(Ok(0)) });
    append(&mut it, 1).unwrap();
    it.advance(1_999);
    assert_eq!(it.requests.len(), 1, "the second request has not timed out, and the third is held back");
    it.advance(1);
    assert_eq!(it.requests.len(), 2);
}

#[test]
fn callers_that_wait_for_memory_and_for_metadata_do_not_spin() {
    let mut it = producer(&[("buffer.memory", "1000")]);
    let large = Record::new("t").partition(1).value(&[0; 600]);
    it.client.append(it.now, &large).unwrap();
    for needs_step in [true, false] {
        assert_eq!(append(&mut it, 3), Err(AppendError::WouldBlock(ProduceError::MetadataTimeout)));
        assert_eq!(it.client.append(it.now, &large), Err(AppendError::WouldBlock(ProduceError::BufferExhausted)));
        assert_eq!(it.client.next_deadline() == Some(1), needs_step);
        it.advance(0);
    }
}

#[test]
fn idle_topic_is_forgotten_until_its_next_record() {
    let mut it = producer(&[]);
    it.client.forget_idle_topics(1_000);
    let is_known_after = |it: &mut Harness<Producer>, ms| {
        it.advance(ms);
        it.advance(0);
        it.client.is_ready("t")
    };
    assert!(is_known_after(&mut it, 999));
    append(&mut it, 1).unwrap();
    assert!(is_known_after(&mut it, 5));
    respond(&mut it, Ok(0));
    assert!(is_known_after(&mut it, 994), "appending a record resets the topic's idle time");
    append(&mut it, 1).unwrap();
    assert!(is_known_after(&mut it, 2_000), "a batch is in flight");
    respond(&mut it, Ok(1));
    assert!(!is_known_after(&mut it, 0));
    assert_eq!(append(&mut it, 1), Err(AppendError::WouldBlock(ProduceError::MetadataTimeout)));
    assert!(is_known_after(&mut it, 500));
    append(&mut it, 1).unwrap();
}
