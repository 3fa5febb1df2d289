//! Human-readable formatting of operations, one per line.

use std::fmt;

use super::{OpKind, Operation, Outcome, PollResponse, Transaction};

/// `client 3, 1200 to 1950 us: commit offset 17 of orders-0 for group readers: ok`.
impl fmt::Display for Operation {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        write!(f, "client {}, {} to {} us: {}: ", self.process, self.invoked, self.completed, self.kind)?;
        f.write_str(match self.outcome {
            Outcome::Ok => "ok",
            Outcome::Fail => "failed",
            Outcome::Unknown => "unknown",
        })?;

        self.error.map_or(Ok(()), |error| write!(f, " ({error})"))
    }
}

/// Formats the request, followed by its result if there is one.
impl fmt::Display for OpKind {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        match self {
            Self::Send { tp, values, acks, base_offset, .. } => {
                let ids: Vec<String> = values.iter().map(|(id, _)| id.to_string()).collect();
                write!(f, "send values {} to {tp} with acks={acks}", ids.join(", "))?;
                write_result(f, "offset", base_offset.as_ref())
            }
            Self::Poll { tp, from, response } => {
                write!(f, "read {tp} from offset {from}")?;
                response.as_ref().map_or(Ok(()), |response| write!(f, ", got {response}"))
            }
            Self::EndOffset { tp, offset } => {
                write!(f, "list end offset of {tp}")?;
                write_result(f, "offset", offset.as_ref())
            }
            Self::StartOffset { tp, offset } => {
                write!(f, "list start offset of {tp}")?;
                write_result(f, "offset", offset.as_ref())
            }
            Self::OffsetForTime { tp, timestamp, found } => {
                write!(f, "list offset of {tp} for timestamp {timestamp}")?;
                write_result(f, "offset", found.as_ref().map(|(offset, _)| offset))?;
                write_result(f, "timestamp", found.as_ref().map(|(_, time)| time))
            }
            Self::DeleteRecords { tp, before, low_watermark } => {
                write!(f, "delete the records of {tp} below offset {before}")?;
                write_result(f, "low watermark", low_watermark.as_ref())
            }
            Self::CreateTopic { topic, partitions, id } => {
                write!(f, "create topic {topic} with {partitions} partitions")?;
                write_result(f, "id", id.as_ref())
            }
            Self::DeleteTopic { topic, id } => write!(f, "delete topic {topic} with id {id}"),
            Self::DescribeTopic { topic, id } => {
                write!(f, "describe topic {topic}")?;
                write_result(f, "id", id.as_ref())
            }
            Self::Own { group, tp, .. } => write!(f, "own {tp} in group {group}"),
            Self::JoinOrHeartbeat { group, member, epoch } => {
                write!(f, "join or heartbeat as member {member} of group {group}")?;
                write_result(f, "epoch", epoch.as_ref())
            }
            Self::DescribeGroup { group, epoch, members } => {
                write!(f, "describe group {group}")?;
                write_result(f, "epoch", epoch.as_ref())?;
                members.iter().try_for_each(|(member, epoch)| write!(f, ", member {member} at epoch {epoch}"))
            }
            Self::Commit { group, tp, offset } => write!(f, "commit offset {offset} of {tp} for group {group}"),
            Self::Committed { group, tp, offset } => {
                write!(f, "fetch committed offset of {tp} for group {group}")?;
                write_result(f, "offset", offset.as_ref())
            }
            Self::Seek { tp, offset } => write!(f, "seek to offset {offset} of {tp}"),
            Self::InitTransactions { transactional_id, producer } => {
                write!(f, "initialize transactional id {transactional_id}")?;
                producer.map_or(Ok(()), |producer| write!(f, ", got {producer}"))
            }
            Self::Transaction(transaction) => transaction.fmt(f),
            Self::Share(op) => op.fmt(f),
        }
    }
}

impl fmt::Display for Transaction {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        let Self { transactional_id, protocol, producer, values, input, commit_invoked } = self;
        write!(f, "transaction of {transactional_id} ({protocol:?} protocol) with values {values:?}")?;
        producer.map_or(Ok(()), |producer| write!(f, " from {producer}"))?;

        let mut offsets = input.iter().flat_map(|input| &input.offsets);
        offsets.try_for_each(|(tp, offset)| write!(f, ", offset {offset} of {tp}"))?;
        commit_invoked.map_or(Ok(()), |at| write!(f, ", commit sent at {at} us"))
    }
}

/// Formats each record as `offset=value`.
impl fmt::Display for PollResponse {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        let Self { records, high_watermark, last_stable_offset, log_start_offset, is_read_committed } = self;
        write!(f, "log start offset {log_start_offset}, last stable offset {last_stable_offset}, ")?;

        let kind = if *is_read_committed { "committed records" } else { "records" };
        write!(f, "high watermark {high_watermark}, {} {kind}", records.len())?;

        records.iter().try_for_each(|record| match &record.value {
            Ok(value) => write!(f, " {}={}", record.offset, value.id),
            Err(why) => write!(f, " {}=({why})", record.offset),
        })
    }
}

fn write_result(f: &mut fmt::Formatter<'_>, name: &str, value: Option<&impl fmt::Display>) -> fmt::Result {
    value.map_or(Ok(()), |value| write!(f, ", got {name} {value}"))
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::history::{ReadRecord, Tp, Value};

    #[test]
    fn an_operation_is_displayed_on_one_line() {
        let tp = Tp { topic: "orders".into(), partition: 0, id: None };
        let value = Ok(Value { id: 5, topic: "orders".into(), partition: 0 });
        let records = vec![ReadRecord { offset: 17, timestamp: 1, value }];
        let response = PollResponse {
            records,
            high_watermark: 18,
            last_stable_offset: 18,
            log_start_offset: 2,
            is_read_committed: false,
        };
        let mut operation = Operation {
            process: 3,
            invoked: 1200,
            completed: 1950,
            outcome: Outcome::Ok,
            error: None,
            server: None,
            kind: OpKind::Poll { tp: tp.clone(), from: 17, response: Some(response) },
        };
        assert_eq!(
            operation.to_string(),
            "client 3, 1200 to 1950 us: read orders-0 from offset 17, got log start offset 2, last stable offset 18, \
             high watermark 18, 1 records 17=5: ok"
        );
        operation.kind =
            OpKind::Send { tp, values: vec![(5, 1), (6, 1)], acks: -1, is_exactly_once: true, base_offset: None };
        operation.outcome = Outcome::Fail;
        operation.error = Some("KAFKA_STORAGE_ERROR");
        assert_eq!(
            operation.to_string(),
            "client 3, 1200 to 1950 us: send values 5, 6 to orders-0 with acks=-1: failed (KAFKA_STORAGE_ERROR)"
        );
    }
}
