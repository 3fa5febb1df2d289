use proptest::prelude::*;

use super::*;
use crate::ids::{LeaderEpoch, Offset, ProducerEpoch, ProducerId, Sequence};
use crate::records::header::write_crc;
use crate::records::varint::put_varint;
use crate::records::{Attributes, HEADER_BYTES, ProducerBatch, compress, patch};

const NOW: Timestamp = Timestamp::new(1_700_000_000_000);

const RULES: ValidationRules = ValidationRules {
    produce_version: 11,
    requires_keys: false,
    timestamp_type: TimestampType::CreateTime,
    timestamp_before_max_ms: i64::MAX,
    timestamp_after_max_ms: 3_600_000,
    max_message_bytes: 1_048_588,
    segment_bytes: 1_073_741_824,
    compression: TargetCompression::Producer,
    max_decompressed_bytes: 10_000_000,
    now: NOW,
};

const CODECS: [Compression; 5] =
    [Compression::None, Compression::Gzip, Compression::Snappy, Compression::Lz4, Compression::Zstd];

fn rules_with_codec(codec: Compression) -> ValidationRules {
    ValidationRules { compression: TargetCompression::Codec { codec, level: None }, ..RULES }
}

fn record(ago_ms: i64) -> NewRecord<'static> {
    NewRecord {
        timestamp: Timestamp::new(NOW.get() - ago_ms),
        key: Some(b"key"),
        value: Some(b"a value, a value, a value"),
        headers: &[RecordHeader { key: b"h", value: None }],
    }
}

fn batch(codec: Compression, count: i64) -> Bytes {
    let mut builder = BatchBuilder::new().compression(codec, None);
    for i in 0..count {
        builder.push(&record(i));
    }
    builder.build()
}

fn idempotent_batch(id: i64, epoch: i16, sequence: i32) -> Bytes {
    let producer = ProducerBatch {
        id: ProducerId::new(id),
        epoch: ProducerEpoch::new(epoch),
        base_sequence: Sequence::from_wire(sequence),
    };
    let mut builder = BatchBuilder::new().producer(Some(producer));
    builder.push(&record(0));
    builder.build()
}

/// Applies `change` to a copy of the batch and recomputes its checksum.
fn with_bytes(bytes: &Bytes, change: impl FnOnce(&mut [u8])) -> Bytes {
    let mut copy = bytes.to_vec();
    change(&mut copy);
    write_crc(&mut copy);
    copy.into()
}

fn with_header(bytes: &Bytes, change: impl FnOnce(&mut BatchHeader)) -> Bytes {
    let mut header = *BatchView::parse(bytes).unwrap().header();
    change(&mut header);
    with_bytes(bytes, |copy| copy[..HEADER_BYTES].copy_from_slice(&header.to_bytes()))
}

fn code(bytes: &Bytes, rules: &ValidationRules) -> ErrorCode {
    check(bytes, rules).unwrap_err().code
}

/// Offset, timestamp, key, value and the number of headers.
type Contents = (i64, i64, Option<Vec<u8>>, Option<Vec<u8>>, u32);

/// Decodes the records as a consumer would.
fn contents(bytes: &Bytes) -> Vec<Contents> {
    let view = BatchView::parse(bytes).unwrap();
    view.check_crc().unwrap();
    let body = view.decompressed(u64::MAX).unwrap();
    RecordIter::new(view.header(), &body)
        .map(|record| {
            let record = record.unwrap();
            let owned = |field: Option<&[u8]>| field.map(<[u8]>::to_vec);
            (record.offset.get(), record.timestamp.get(), owned(record.key), owned(record.value), record.header_count())
        })
        .collect()
}

#[test]
fn valid_batch_is_accepted_without_copying() {
    for codec in CODECS {
        let sent = batch(codec, 10);
        let checked = check(&sent, &RULES).unwrap();
        assert_eq!(checked.bytes.as_ptr(), sent.as_ptr(), "nothing is copied ({codec:?})");
        assert_eq!(checked.bytes, sent);
        assert_eq!(checked.summary, BatchView::parse(&sent).unwrap().to_summary().unwrap());
    }
}

#[test]
fn invalid_framing_is_rejected() {
    let good = batch(Compression::None, 1);
    assert_eq!(code(&Bytes::new(), &RULES), ErrorCode::InvalidRecord);
    assert_eq!(code(&good.slice(..good.len() - 1), &RULES), ErrorCode::InvalidRecord);
    assert_eq!(code(&good.slice(..30), &RULES), ErrorCode::InvalidRecord);
    assert_eq!(
        code(&with_bytes(&good, |bytes| bytes[8..12].copy_from_slice(&48i32.to_be_bytes())), &RULES),
        ErrorCode::CorruptMessage
    );
    assert_eq!(
        code(&with_bytes(&good, |bytes| bytes[8..12].copy_from_slice(&(-1i32).to_be_bytes())), &RULES),
        ErrorCode::CorruptMessage
    );
    for magic in [0, 1, 3] {
        assert_eq!(code(&with_bytes(&good, |bytes| bytes[16] = magic), &RULES), ErrorCode::InvalidRecord);
    }
}

#[test]
fn multiple_batches_are_rejected() {
    let good = batch(Compression::None, 1);
    let twice: Bytes = [good.clone(), good.clone()].concat().into();
    assert_eq!(code(&twice, &RULES), ErrorCode::InvalidRecord);
    let with_partial_batch: Bytes = [good.clone(), good.slice(..20)].concat().into();
    assert_eq!(check(&with_partial_batch, &RULES).unwrap().bytes, good);
}

#[test]
fn zstd_needs_version_seven() {
    let sent = batch(Compression::Zstd, 1);
    let rules = ValidationRules { produce_version: 6, ..RULES };
    assert_eq!(code(&sent, &rules), ErrorCode::UnsupportedCompressionType);
    assert!(check(&batch(Compression::Gzip, 1), &rules).is_ok());
}

#[test]
fn size_is_checked_before_checksum() {
    let broken = with_crc_broken(&batch(Compression::None, 10));
    assert_eq!(code(&broken, &RULES), ErrorCode::CorruptMessage);
    assert_eq!(code(&broken, &ValidationRules { max_message_bytes: 100, ..RULES }), ErrorCode::MessageTooLarge);
}

fn with_crc_broken(bytes: &Bytes) -> Bytes {
    let mut copy = bytes.to_vec();
    copy[20] ^= 1;
    copy.into()
}

#[test]
fn invalid_headers_are_rejected() {
    let good = batch(Compression::None, 3);
    let invalid_changes: [fn(&mut BatchHeader); 8] = [
        |header| header.base_offset = Offset::new(1),
        |header| header.last_offset_delta = 3,
        |header| header.last_offset_delta = -1,
        |header| header.record_count = -1,
        |header| header.record_count = 0,
        |header| header.attributes = header.attributes.with_control(true),
        |header| header.attributes = Attributes::from_bits(5),
        |header| header.attributes = Attributes::from_bits(1 << 6),
    ];
    for (i, change) in invalid_changes.into_iter().enumerate() {
        assert_eq!(code(&with_header(&good, change), &RULES), ErrorCode::InvalidRecord, "change {i}");
    }
    let empty = BatchBuilder::new().build();
    assert_eq!(code(&empty, &RULES), ErrorCode::InvalidRecord);
}

#[test]
fn producer_id_requires_epoch_and_sequence() {
    assert!(check(&idempotent_batch(5, 0, 0), &RULES).is_ok());
    assert_eq!(code(&idempotent_batch(5, 0, -1), &RULES), ErrorCode::InvalidRecord);
    assert_eq!(code(&idempotent_batch(5, -1, 0), &RULES), ErrorCode::InvalidRecord);
    let transactional = |header: &mut BatchHeader| header.attributes = header.attributes.with_transactional(true);
    assert!(check(&with_header(&idempotent_batch(5, 0, 0), transactional), &RULES).unwrap().summary.is_transactional);
    assert_eq!(code(&with_header(&batch(Compression::None, 1), transactional), &RULES), ErrorCode::InvalidRecord);
}

#[test]
fn a_client_may_not_use_the_producer_id_of_a_copy() {
    assert!(check(&idempotent_batch((1 << 62) - 1, 0, 0), &RULES).is_ok());
    assert_eq!(code(&idempotent_batch(1 << 62, 0, 0), &RULES), ErrorCode::InvalidRecord);
}

#[test]
fn only_the_broker_sets_log_append_time() {
    let mut builder = BatchBuilder::new().log_append_time(NOW);
    builder.push(&record(0));
    let sent = builder.build();
    assert_eq!(code(&sent, &RULES), ErrorCode::InvalidTimestamp);

    let rules = ValidationRules { timestamp_type: TimestampType::LogAppendTime, now: Timestamp::new(42), ..RULES };
    for codec in CODECS {
        // These timestamps are far from the broker's clock, but the range check applies only to `CreateTime`.
        let sent = batch(codec, 3);
        let checked = check(&sent, &rules).unwrap();
        let view = BatchView::parse(&checked.bytes).unwrap();
        assert_eq!(checked.summary, view.to_summary().unwrap());
        assert_eq!(checked.summary.max_timestamp, Timestamp::new(42));
        assert_eq!(checked.summary.timestamp_type, TimestampType::LogAppendTime);
        assert!(contents(&checked.bytes).iter().all(|record| record.1 == 42));
        assert_eq!(view.body(), BatchView::parse(&sent).unwrap().body(), "the records are unchanged");
    }
}

#[test]
fn wrong_max_timestamp_is_corrected() {
    for codec in CODECS {
        let sent = with_header(&batch(codec, 3), |header| header.max_timestamp = Timestamp::new(7));
        let checked = check(&sent, &RULES).unwrap();
        assert_eq!(checked.summary.max_timestamp, NOW);
        assert_eq!(checked.bytes, batch(codec, 3));
    }
}

#[test]
fn records_without_timestamp_are_accepted() {
    let mut builder = BatchBuilder::new();
    builder.push(&NewRecord { timestamp: Timestamp::new(-1), ..record(0) });
    let rules = ValidationRules { timestamp_before_max_ms: 10, timestamp_after_max_ms: 10, ..RULES };
    assert_eq!(check(&builder.build(), &rules).unwrap().summary.max_timestamp, Timestamp::new(-1));
}

#[test]
fn every_invalid_record_is_reported() {
    let rules = ValidationRules {
        requires_keys: true,
        timestamp_before_max_ms: 10_000,
        timestamp_after_max_ms: 5_000,
        ..RULES
    };
    for codec in CODECS {
        let mut builder = BatchBuilder::new().compression(codec, None);
        builder.push(&record(10_000));
        builder.push(&NewRecord { key: None, ..record(0) });
        builder.push(&record(-5_000));
        builder.push(&NewRecord { key: None, ..record(0) });
        let error = check(&builder.clone().build(), &rules).unwrap_err();
        assert_eq!(error.code, ErrorCode::InvalidRecord);
        assert_eq!(error.record_errors.iter().map(|(index, _)| *index).collect::<Vec<_>>(), [1, 3]);
        assert!(error.message.is_some());

        builder.push(&record(10_001));
        builder.push(&record(-5_001));
        let error = check(&builder.build(), &rules).unwrap_err();
        assert_eq!(error.code, ErrorCode::InvalidTimestamp, "an invalid timestamp takes precedence over a missing key");
        assert_eq!(error.record_errors.iter().map(|(index, _)| *index).collect::<Vec<_>>(), [1, 3, 4, 5]);
    }
}

#[test]
fn record_errors_are_capped() {
    let mut builder = BatchBuilder::new();
    for _ in 0..3_000 {
        builder.push(&NewRecord { key: None, ..record(0) });
    }
    let error = check(&builder.build(), &ValidationRules { requires_keys: true, ..RULES }).unwrap_err();
    assert_eq!(error.record_errors.len(), MAX_RECORD_ERRORS);
    assert_eq!(error.message.as_deref(), Some("3000 of the batch's 3000 records are invalid"));
}

#[test]
fn batch_is_recompressed_with_topic_codec() {
    for from in CODECS {
        for target in CODECS {
            let producer = ProducerBatch {
                id: ProducerId::new(9),
                epoch: ProducerEpoch::new(1),
                base_sequence: Some(Sequence::new(77)),
            };
            let mut builder = BatchBuilder::new().compression(from, None).producer(Some(producer)).transactional(true);
            (0..100).for_each(|i| builder.push(&record(i)));
            let sent = builder.build();
            let checked = check(&sent, &rules_with_codec(target)).unwrap();
            assert_eq!(checked.summary.compression, target);
            assert_eq!(checked.summary, BatchView::parse(&checked.bytes).unwrap().to_summary().unwrap());
            assert_eq!(checked.summary.producer, Some(producer));
            assert!(checked.summary.is_transactional);
            assert_eq!(contents(&checked.bytes), contents(&sent));
            assert_eq!(checked.bytes == sent, from == target);
        }
    }
}

#[test]
fn size_limits_apply_after_recompression() {
    let sent = batch(Compression::Zstd, 1_000);
    let rules = ValidationRules { max_message_bytes: 10_000, ..rules_with_codec(Compression::None) };
    assert!(sent.len() < 10_000);
    assert_eq!(code(&sent, &rules), ErrorCode::MessageTooLarge);
    let rules = ValidationRules { segment_bytes: 100, ..RULES };
    assert_eq!(code(&sent, &rules), ErrorCode::RecordListTooLarge);
}

/// Like `batch`, but with the given offset deltas.
fn with_offset_deltas(codec: Compression, deltas: &[i8]) -> Bytes {
    let plain = batch(Compression::None, i64::try_from(deltas.len()).unwrap());
    let view = BatchView::parse(&plain).unwrap();
    let mut body = view.body().to_vec();
    let record_bytes = body.len() / deltas.len();
    for (record, delta) in body.chunks_mut(record_bytes).zip(deltas) {
        let mut written = Vec::new();
        put_varint(i32::from(*delta), &mut written);
        // The delta follows the length, attributes and timestamp, which take one byte each here.
        record[3..4].copy_from_slice(&written);
    }
    with_body(&view, codec, &body)
}

/// Returns a batch with the header of `view` and the given records.
fn with_body(view: &BatchView<'_>, codec: Compression, body: &[u8]) -> Bytes {
    let mut bytes = vec![0; HEADER_BYTES];
    compress(codec, None, body, &mut bytes);
    let attributes = view.header().attributes.with_compression(codec);
    let header = BatchHeader { size_bytes: u32::try_from(bytes.len()).unwrap(), attributes, ..*view.header() };
    with_bytes(&bytes.into(), |bytes| bytes[..HEADER_BYTES].copy_from_slice(&header.to_bytes()))
}

#[test]
fn non_sequential_offset_deltas_are_renumbered() {
    for deltas in [[5, 6, 7], [2, 1, 0], [0, 0, 0], [9, 9, 9], [-1, -2, -3], [0, 2, 4]] {
        for codec in CODECS {
            let checked = check(&with_offset_deltas(codec, &deltas), &RULES).unwrap();
            assert_eq!(checked.summary.compression, codec);
            assert_eq!(contents(&checked.bytes), contents(&batch(Compression::None, 3)), "{deltas:?}, {codec:?}");
        }
    }
    let sent = with_offset_deltas(Compression::None, &[5, 6, 7]);
    assert_eq!(check(&sent, &RULES).unwrap().bytes, batch(Compression::None, 3));
    // The header must still be self-consistent.
    let inconsistent = with_header(&sent, |header| header.last_offset_delta = 7);
    assert_eq!(code(&inconsistent, &RULES), ErrorCode::InvalidRecord);
}

#[test]
fn decompressed_size_limit_applies_to_rebuilt_batches() {
    let rules = ValidationRules { max_decompressed_bytes: 10, ..RULES };
    assert!(check(&with_offset_deltas(Compression::None, &[0, 1, 2]), &rules).is_ok());
    assert_eq!(code(&with_offset_deltas(Compression::None, &[5, 6, 7]), &rules), ErrorCode::MessageTooLarge);
}

#[test]
fn renumbering_does_not_hold_a_large_batch_in_memory() {
    let mut builder = BatchBuilder::new();
    builder.push(&NewRecord { value: Some(&vec![0; 9_000_000]), ..record(0) });
    let plain = builder.build();
    let view = BatchView::parse(&plain).unwrap();
    let rules = ValidationRules { max_decompressed_bytes: MAX_DECOMPRESSED_BYTES, ..RULES };
    let mut body = view.body().to_vec();
    assert!(check(&with_body(&view, Compression::Zstd, &body), &rules).is_ok());
    // The delta follows four bytes of length, the attributes and the timestamp.
    body[6] = 2;
    assert_eq!(code(&with_body(&view, Compression::Zstd, &body), &rules), ErrorCode::MessageTooLarge);
}

#[test]
fn renumbering_does_not_hold_many_headers_in_memory() {
    let headers = vec![RecordHeader { key: b"", value: None }; MAX_RENUMBERED_HEADERS + 1];
    let mut builder = BatchBuilder::new();
    builder.push(&NewRecord { headers: &headers, ..record(0) });
    let plain = builder.build();
    let view = BatchView::parse(&plain).unwrap();
    let mut body = view.body().to_vec();
    assert!(check(&with_body(&view, Compression::Zstd, &body), &RULES).is_ok());
    // The delta follows three bytes of length, the attributes and the timestamp.
    body[5] = 2;
    assert_eq!(code(&with_body(&view, Compression::Zstd, &body), &RULES), ErrorCode::InvalidRecord);
}

#[test]
fn decompression_bomb_is_rejected() {
    for codec in [Compression::Gzip, Compression::Lz4, Compression::Snappy, Compression::Zstd] {
        let zeros = vec![0; 9_000_000];
        let mut builder = BatchBuilder::new().compression(codec, None);
        builder.push(&NewRecord { value: Some(&zeros), ..record(0) });
        builder.push(&NewRecord { value: Some(&zeros), ..record(0) });
        let sent = builder.build();
        assert_eq!(code(&sent, &RULES), ErrorCode::MessageTooLarge, "{codec:?}");
        let rules = ValidationRules { max_decompressed_bytes: 18_000_100, ..RULES };
        assert!(check(&sent, &rules).is_ok(), "{codec:?}");
    }
}

#[test]
fn malformed_records_are_rejected() {
    let good = batch(Compression::None, 3);
    let more = with_header(&good, |header| {
        header.record_count = 4;
        header.last_offset_delta = 3;
    });
    let fewer = with_header(&good, |header| {
        header.record_count = 2;
        header.last_offset_delta = 1;
    });
    for bytes in [more, fewer] {
        assert_eq!(code(&bytes, &RULES), ErrorCode::InvalidRecord);
    }
    for at in HEADER_BYTES..good.len() {
        for value in [0, 1, 0x7f, 0xff] {
            // Some of the changed batches are still well-formed, so the result is ignored. The check must not panic.
            let _ = check(&with_bytes(&good, |bytes| bytes[at] = value), &RULES);
        }
    }
}

#[test]
fn base_offset_and_leader_epoch_are_not_checksummed() {
    let checked = check(&batch(Compression::Snappy, 2), &RULES).unwrap();
    let mut stored = checked.bytes.to_vec();
    patch(&mut stored, Offset::new(99), LeaderEpoch::new(7)).unwrap();
    let view = BatchView::parse(&stored).unwrap();
    assert_eq!(view.check_crc(), Ok(()));
    assert_eq!((view.header().base_offset, view.header().last_offset()), (Offset::new(99), Offset::new(100)));
    assert_eq!(view.header().leader_epoch, Some(LeaderEpoch::new(7)));
    let mut copy = *checked.bytes.first_chunk::<HEADER_BYTES>().unwrap();
    patch(&mut copy, Offset::new(99), LeaderEpoch::new(7)).unwrap();
    assert_eq!(copy, stored[..HEADER_BYTES], "patching a copy of the header gives the same bytes");
}

proptest! {
    /// The validating scan and the record iterator accept the same inputs.
    #[test]
    fn the_scan_and_the_iterator_agree(
        codec in prop::sample::select(&CODECS[..]),
        flips in proptest::collection::vec((any::<prop::sample::Index>(), any::<u8>()), 0..4),
    ) {
        let plain = batch(Compression::None, 4);
        let view = BatchView::parse(&plain).unwrap();
        let mut body = view.body().to_vec();
        for (at, value) in flips {
            let at = at.index(body.len());
            body[at] = value;
        }
        let mut stored = Vec::new();
        compress(codec, None, &body, &mut stored);
        let stream = Decompressor::new(codec, &stored, u64::MAX).unwrap();
        let mut seen = 0;
        let scanned = scan(&mut Stream::new(stream), 4, |_, _| seen += 1);
        let direct = scan(&mut body.as_slice(), 4, |_, _| ());
        prop_assert_eq!(&scanned, &direct);
        let read: Result<Vec<_>, _> = RecordIter::new(view.header(), &body).collect();
        prop_assert_eq!(read.is_ok(), scanned.is_ok());
    }

    /// For any offset deltas, an accepted batch keeps its records in order, at consecutive offsets.
    #[test]
    fn accepted_batches_have_sequential_offsets(
        deltas in proptest::collection::vec(-64_i8..64, 1..60),
        codec in prop::sample::select(&CODECS[..]),
        target in prop::sample::select(&CODECS[..]),
        timestamp_type in prop::sample::select(&[TimestampType::CreateTime, TimestampType::LogAppendTime][..]),
        sequence in proptest::option::of(0..i32::MAX),
    ) {
        let sent = with_header(&with_offset_deltas(codec, &deltas), |header| {
            header.producer_id = sequence.map(|_| ProducerId::new(5));
            header.producer_epoch = ProducerEpoch::new(if sequence.is_some() { 2 } else { -1 });
            header.base_sequence = sequence.map(Sequence::new);
        });
        let checked = check(&sent, &ValidationRules { timestamp_type, ..rules_with_codec(target) }).unwrap();
        let plain = batch(Compression::None, i64::try_from(deltas.len()).unwrap());
        let expected = check(&plain, &ValidationRules { timestamp_type, ..RULES }).unwrap();
        prop_assert_eq!(contents(&checked.bytes), contents(&expected.bytes));
        prop_assert_eq!(checked.summary.producer, BatchView::parse(&sent).unwrap().header().producer());
        prop_assert_eq!(checked.summary, BatchView::parse(&checked.bytes).unwrap().to_summary().unwrap());
        prop_assert_eq!((checked.summary.compression, checked.summary.timestamp_type), (target, timestamp_type));
    }

    #[test]
    fn random_bytes_never_panic(bytes in proptest::collection::vec(any::<u8>(), 0..300)) {
        let _ = check(&bytes.into(), &RULES);
    }

    #[test]
    fn mutated_batches_never_panic(
        codec in prop::sample::select(&CODECS[..]),
        target in prop::sample::select(&CODECS[..]),
        flips in proptest::collection::vec((any::<prop::sample::Index>(), any::<u8>()), 1..6),
    ) {
        let mutated = with_bytes(&batch(codec, 20), |bytes| {
            for (at, value) in flips {
                bytes[at.index(bytes.len())] = value;
            }
        });
        if let Ok(checked) = check(&mutated, &rules_with_codec(target)) {
            let view = BatchView::parse(&checked.bytes).unwrap();
            prop_assert_eq!(view.check_crc(), Ok(()));
            prop_assert_eq!(view.to_summary().unwrap(), checked.summary);
        }
    }
}

#[test]
fn precheck_accepts_only_the_buffer_of_an_uncompressed_batch() {
    let bytes = batch(Compression::None, 3);
    let prechecked = PrecheckedBatch::new(&bytes).unwrap();
    assert!(prechecked.is_from(&bytes.slice(..)));
    assert!(!prechecked.is_from(&bytes.slice(..HEADER_BYTES)));
    assert!(!prechecked.is_from(&Bytes::copy_from_slice(&bytes)));
    assert_eq!(prechecked.accept(&RULES), check(&bytes, &RULES).ok());

    assert!(PrecheckedBatch::new(&batch(Compression::Lz4, 3)).is_none());
}

fn any_rules() -> impl Strategy<Value = ValidationRules> {
    let limit_ms = || prop::sample::select(vec![0, 2, i64::MAX]);
    let limit_bytes = || prop::sample::select(vec![120, u32::MAX, u32::MAX]);
    let bases = vec![
        RULES,
        ValidationRules { requires_keys: true, ..RULES },
        ValidationRules { timestamp_type: TimestampType::LogAppendTime, ..RULES },
        rules_with_codec(Compression::None),
        rules_with_codec(Compression::Lz4),
    ];

    let parts = (prop::sample::select(bases), limit_ms(), limit_ms(), limit_bytes(), limit_bytes());
    parts.prop_map(|(base, timestamp_before_max_ms, timestamp_after_max_ms, max_message_bytes, segment_bytes)| {
        ValidationRules { timestamp_before_max_ms, timestamp_after_max_ms, max_message_bytes, segment_bytes, ..base }
    })
}

proptest! {
    #![proptest_config(ProptestConfig::with_cases(4096))]

    #[test]
    fn precheck_accepts_only_what_check_accepts_unchanged(
        records in prop::collection::vec((prop_oneof![5 => -3..4_i64, 1 => Just(NOW.get() + 1)], any::<bool>()), 1..4),
        change in prop::option::of((any::<prop::sample::Index>(), any::<u8>(), any::<bool>())),
        rules in any_rules(),
    ) {
        let mut builder = BatchBuilder::new();
        for (ago_ms, has_key) in records {
            builder.push(&NewRecord { key: has_key.then_some(b"key".as_slice()), ..record(ago_ms) });
        }

        let mut bytes = builder.build().to_vec();
        if let Some((position, value, fixes_checksum)) = change {
            *position.get_mut(&mut bytes) = value;
            if fixes_checksum {
                write_crc(&mut bytes);
            }
        }

        let bytes = Bytes::from(bytes);
        if let Some(accepted) = PrecheckedBatch::new(&bytes).and_then(|batch| batch.accept(&rules)) {
            prop_assert_eq!(check(&bytes, &rules), Ok(accepted));
        }
    }
}
