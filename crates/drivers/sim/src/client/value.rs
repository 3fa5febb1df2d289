//! Self-describing record values. Each contains the topic and partition that it was sent to, and a checksum.

use std::sync::Arc;

use ottla_protocol::messages::fetch_response::AbortedTransaction;
use ottla_protocol::records::{BatchView, ControlType, RecordIter, batches};

use crate::history::{ReadRecord, Tp, Value};

/// Upper bound on the decompressed size of a simulated client's batch.
const MAX_BATCH_BYTES: u64 = 16 << 20;

/// The characters used as padding.
const LETTERS: &str = "abcdefghijklmnopqrstuvwxyz";
/// Number of distinct keys per partition.
const KEYS: u64 = 16;

/// Returns the key under which a value is written.
#[must_use]
pub const fn key_of(id: u64) -> u64 {
    id % KEYS
}

/// Encodes a value as `id|topic|partition|padding|checksum`.
#[must_use]
pub fn encode(id: u64, tp: &Tp, padding: usize) -> Vec<u8> {
    let first = usize::try_from(id).unwrap_or(0) % LETTERS.len();
    let letters = LETTERS.repeat((first + padding).div_ceil(LETTERS.len()));
    let padding = letters.get(first..first + padding).unwrap_or_default();
    let text = format!("{id}|{}|{}|{padding}|", tp.topic, tp.partition);
    format!("{text}{:08x}", checksum(text.as_bytes())).into_bytes()
}

/// Decodes a value.
///
/// # Errors
///
/// Returns the reason if no simulated client could have written these bytes.
pub fn decode(bytes: &[u8]) -> Result<Value, String> {
    let text = std::str::from_utf8(bytes).map_err(|_| "the value is not text".to_owned())?;
    let (body, sum) = text.split_at_checked(text.len().saturating_sub(8)).ok_or("the value is truncated")?;
    if format!("{:08x}", checksum(body.as_bytes())) != sum {
        return Err("the value's checksum does not match".to_owned());
    }

    let mut fields = body.split('|');
    let id = fields.next().and_then(|id| id.parse().ok()).ok_or("the value has no id")?;
    let topic = fields.next().ok_or("the value has no topic")?;
    let partition = fields.next().and_then(|p| p.parse().ok()).ok_or("the value has no partition")?;
    Ok(Value { id, topic: Arc::from(topic), partition })
}

fn checksum(bytes: &[u8]) -> u32 {
    let mix = |hash: u64, word: u64| (hash ^ word).wrapping_mul(0x9e37_79b9_7f4a_7c15).rotate_left(23);
    let (words, rest) = bytes.as_chunks::<8>();
    let hash = words.iter().fold(bytes.len() as u64, |hash, word| mix(hash, u64::from_le_bytes(*word)));
    let hash = rest.iter().fold(hash, |hash, byte| mix(hash, (*byte).into()));
    u32::try_from(hash >> 32).expect("the upper half of a u64 fits in a u32")
}

/// Decodes record batches. Returns their records and the offset after the last batch. An unreadable batch yields one
/// record whose value is the error.
#[must_use]
pub fn read(bytes: &[u8]) -> (Vec<ReadRecord>, Option<i64>) {
    read_except(bytes, &[])
}

/// Like [`read`], without the records of the aborted transactions that a fetch response lists.
#[must_use]
pub fn read_except(bytes: &[u8], aborted: &[AbortedTransaction]) -> (Vec<ReadRecord>, Option<i64>) {
    // The aborted transactions whose markers are still to come.
    let mut aborted = aborted.to_vec();
    let mut records = Vec::new();
    let mut next = None;
    for view in batches(bytes) {
        match view {
            Ok(view) => {
                let header = view.header();
                next = Some(header.next_offset().get());

                let covers = |transaction: &AbortedTransaction| {
                    header.producer_id.is_some_and(|id| id.get() == transaction.producer_id)
                        && transaction.first_offset <= header.last_offset().get()
                };
                if is_commit_marker(&view) == Some(false) {
                    aborted.retain(|it| !covers(it));
                } else if !header.attributes.is_control() && !aborted.iter().any(covers) {
                    read_batch(&view, &mut records);
                }
            }
            Err(error) => {
                let value = Err(format!("a batch cannot be read: {error}"));
                records.push(ReadRecord { offset: next.unwrap_or(-1), timestamp: -1, value });
                break;
            }
        }
    }

    (records, next)
}

/// Returns `true` for a commit marker, `false` for an abort marker, and `None` if the batch holds no marker.
#[must_use]
pub fn is_commit_marker(view: &BatchView<'_>) -> Option<bool> {
    if !view.header().attributes.is_control() {
        return None;
    }

    let record = view.records()?.next()?.ok()?;
    match ControlType::from_key(record.key?)? {
        ControlType::Commit => Some(true),
        ControlType::Abort => Some(false),
        _ => None,
    }
}

fn read_batch(view: &BatchView<'_>, records: &mut Vec<ReadRecord>) {
    let header = view.header();
    let broken = |why: String| ReadRecord { offset: header.base_offset.get(), timestamp: -1, value: Err(why) };
    if let Err(error) = view.check_crc() {
        return records.push(broken(error.to_string()));
    }

    let body = match view.decompressed(MAX_BATCH_BYTES) {
        Ok(body) => body,
        Err(error) => return records.push(broken(error.to_string())),
    };

    for record in RecordIter::new(header, &body) {
        match record {
            Ok(record) => records.push(ReadRecord {
                offset: record.offset.get(),
                timestamp: record.timestamp.get(),
                value: decode(record.value.unwrap_or_default()),
            }),
            Err(error) => return records.push(broken(error.to_string())),
        }
    }
}
