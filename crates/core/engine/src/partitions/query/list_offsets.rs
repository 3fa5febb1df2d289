//! ListOffsets: looks up offsets by timestamp (API key 2).
//!
//! | timestamp | since version | result |
//! |---|---|---|
//! | -1, latest | 1 | the end offset for the client's isolation level |
//! | -2, earliest | 1 | the log start offset |
//! | -3, max timestamp (KIP-734) | 7 | the first record with the largest timestamp |
//! | -4, earliest local (KIP-405) | 8 | the first offset on the broker's disk |
//! | -5, latest tiered (KIP-1005) | 9 | the last offset in remote storage, if any |
//! | -6, earliest pending upload (KIP-1023) | 11 | in a tiered log, the first offset that is not uploaded |
//! | 0 and above | 1 | the first record at or after that time |
//!
//! A partition that is listed twice in the same topic entry gets a single `INVALID_REQUEST` result.

use ottla_collections::OrdMap;
use ottla_protocol::ErrorCode;
use ottla_protocol::fetch::{
    CONSUMER_REPLICA_ID, DEBUGGING_REPLICA_ID, EARLIEST_LOCAL_TIMESTAMP, EARLIEST_TIMESTAMP, LATEST_TIERED_TIMESTAMP,
    LATEST_TIMESTAMP, MAX_TIMESTAMP,
};
use ottla_protocol::ids::{LeaderEpoch, LogId, Offset, Timestamp};
use ottla_protocol::messages::list_offsets_request::ListOffsetsPartition;
use ottla_protocol::messages::list_offsets_response::{ListOffsetsPartitionResponse, ListOffsetsTopicResponse};
use ottla_protocol::messages::{ListOffsetsRequest, ListOffsetsResponse, ResponseBody};
use ottla_storage_api::log::{OffsetQuery, StorageError, StorageErrorKind, TimestampAndOffset};

use super::forecast::Forecasts;
use super::{Queries, ResponseIndex};
use crate::context::Context;
use crate::interface::effect::Effect;
use crate::interface::event::Isolation;
use crate::interface::input::Request;
use crate::metadata::{TopicRef, Viewer, locate_for};
use crate::replica::{FetchIsolation, Replica, Replicas};

/// The special timestamp in the table above that no client of this project sends.
const EARLIEST_PENDING_UPLOAD_TIMESTAMP: i64 = -6;

/// A timestamp lookup in flight.
#[derive(Debug)]
pub(super) struct Search {
    pub(super) log: LogId,
    /// Whether it may wait for remote storage, in which case the request has a timeout.
    pub(super) is_remote: bool,
    position: ResponseIndex,
    /// The exclusive upper bound of the offsets that this client may see.
    upper: Offset,
    /// The error to return if no record matches. This is `ErrorCode::None` unless the leader's high watermark lags. If
    /// it lags, a committed record at or above `upper` might match (KIP-207).
    error_if_not_found: ErrorCode,
    /// Whether the response includes the leader epoch (version 4 and later).
    include_epoch: bool,
}

/// The result of looking up one partition in memory.
enum Lookup<'a> {
    Offset { offset: Offset, epoch: Option<LeaderEpoch> },
    None,
    Search { replica: &'a Replica, query: OffsetQuery, upper: Offset, error_if_not_found: ErrorCode },
}

impl Queries {
    /// Starts a ListOffsets request.
    pub(crate) fn list_offsets(
        &mut self,
        request: &Request,
        body: ListOffsetsRequest,
        replicas: &Replicas,
        cx: &mut Context<'_>,
    ) {
        let Request { id, version, .. } = *request;
        let client = Viewer::of(request);
        let isolation = if body.isolation_level == 1 { Isolation::ReadCommitted } else { Isolation::ReadUncommitted };
        let options = LookupOptions {
            version,
            viewer: if body.replica_id == CONSUMER_REPLICA_ID { client } else { Viewer::Broker },
            isolation,
            reads_uncommitted: body.replica_id != CONSUMER_REPLICA_ID,
            is_debugging: body.replica_id == DEBUGGING_REPLICA_ID,
        };

        let mut response = ListOffsetsResponse::default();
        let mut remaining = 0;
        let mut has_remote = false;
        let mut forecasts = Forecasts::default();
        let timeout_ms =
            if body.timeout_ms > 0 { body.timeout_ms.into() } else { cx.config.remote_storage.list_offsets_timeout_ms };

        for (topic_index, topic) in body.topics.into_iter().enumerate() {
            let mut topic_response = ListOffsetsTopicResponse { name: topic.name, ..Default::default() };
            let mut occurrences = OrdMap::<i32, u32>::new();
            for partition in &topic.partitions {
                *occurrences.entry(partition.partition_index).or_default() += 1;
            }

            for partition in topic.partitions {
                let index = topic_response.partitions.len();
                let replica = match occurrences.remove(&partition.partition_index) {
                    Some(1) => options.replica(&topic_response.name, &partition, replicas, cx),
                    Some(_) => Err(ErrorCode::InvalidRequest),
                    None => continue,
                };
                if let Ok(replica) = replica {
                    forecasts.add((topic_index, index), &partition.unknown_tagged_fields, replica, cx.best_now());
                }
                let found = replica.and_then(|replica| options.find(replica, &partition));

                let mut entry =
                    ListOffsetsPartitionResponse { partition_index: partition.partition_index, ..Default::default() };
                match found {
                    Err(code) => entry.error_code = code.code(),
                    Ok(Lookup::None) => {}
                    Ok(Lookup::Offset { offset, epoch }) => {
                        entry.offset = offset.get();
                        entry.leader_epoch =
                            if options.supports_leader_epoch() { epoch.map_or(-1, LeaderEpoch::get) } else { -1 };
                    }
                    Ok(Lookup::Search { replica, query, upper, error_if_not_found }) => {
                        let ticket = cx.tickets.next();
                        let position = (topic_index, index);
                        let include_epoch = options.supports_leader_epoch();

                        let job = replica.find_offset(ticket, query, upper);
                        let is_remote = matches!(job, Effect::Remote(..));
                        self.searches.insert(
                            ticket,
                            (
                                id,
                                Search {
                                    log: replica.log,
                                    is_remote,
                                    position,
                                    upper,
                                    error_if_not_found,
                                    include_epoch,
                                },
                            ),
                        );

                        remaining += 1;
                        has_remote = has_remote || is_remote;
                        cx.effects.push(job);
                    }
                }

                topic_response.partitions.push(entry);
            }

            response.topics.push(topic_response);
        }

        if self.start_forecasts(id, forecasts, cx) {
            remaining += 1;
        }
        self.wait(
            id,
            ResponseBody::ListOffsets(response),
            remaining,
            has_remote.then(|| cx.now.mono.plus_ms(timeout_ms)),
            cx,
        );
    }
}

struct LookupOptions<'a> {
    viewer: Viewer<'a>,
    version: i16,
    isolation: Isolation,
    /// Whether the client may see offsets above the high watermark. True for followers and debugging tools.
    reads_uncommitted: bool,
    is_debugging: bool,
}

impl LookupOptions<'_> {
    /// Responses include the leader epoch in version 4 and later.
    const fn supports_leader_epoch(&self) -> bool {
        self.version >= 4
    }

    fn replica<'a>(
        &self,
        topic: &str,
        partition: &ListOffsetsPartition,
        replicas: &'a Replicas,
        cx: &Context<'_>,
    ) -> Result<&'a Replica, ErrorCode> {
        let log = locate_for(self.viewer, cx.image, TopicRef::Name(topic), partition.partition_index)?;
        let epoch = LeaderEpoch::from_wire(partition.current_leader_epoch);
        if self.is_debugging { replicas.get_readable(log, epoch) } else { replicas.get_leader(log, epoch) }
    }

    fn find<'a>(&self, replica: &'a Replica, partition: &ListOffsetsPartition) -> Result<Lookup<'a>, ErrorCode> {
        let fetch_isolation =
            if self.reads_uncommitted { FetchIsolation::LogEnd } else { FetchIsolation::Committed(self.isolation) };
        let upper = replica.fetch_bound(fetch_isolation);

        // A new leader's high watermark may still be below the previous leader's high watermark (KIP-207).
        let is_behind = !self.reads_uncommitted && !replica.is_high_watermark_current();
        let not_available =
            if self.version >= 5 { ErrorCode::OffsetNotAvailable } else { ErrorCode::LeaderNotAvailable };
        let since =
            |version: i16, found| if self.version >= version { Ok(found) } else { Err(ErrorCode::UnsupportedVersion) };

        let error_if_not_found = if is_behind { not_available } else { ErrorCode::None };
        let search = |query| Lookup::Search { replica, query, upper, error_if_not_found };
        let at = |offset| Lookup::Offset { offset, epoch: replica.epoch_at(offset) };
        match partition.timestamp {
            LATEST_TIMESTAMP | MAX_TIMESTAMP if is_behind => Err(not_available),
            LATEST_TIMESTAMP => Ok(Lookup::Offset { offset: upper, epoch: Some(replica.leader_epoch()) }),
            EARLIEST_TIMESTAMP => Ok(at(replica.log_start_offset())),
            MAX_TIMESTAMP => since(7, search(OffsetQuery::MaxTimestamp)),
            EARLIEST_LOCAL_TIMESTAMP => since(8, at(replica.local_log_start_offset())),
            LATEST_TIERED_TIMESTAMP => since(9, replica.highest_remote_offset().map_or(Lookup::None, at)),
            EARLIEST_PENDING_UPLOAD_TIMESTAMP => {
                let is_known = replica.is_tiered() && replica.lineage().is_some();
                since(11, if is_known { at(replica.uploaded_end()) } else { Lookup::None })
            }
            time if time >= 0 => Ok(search(OffsetQuery::AtOrAfter(Timestamp::new(time)))),
            _ => Err(ErrorCode::UnsupportedVersion),
        }
    }
}

impl Search {
    pub(super) fn set_result(
        &self,
        result: Result<Option<TimestampAndOffset>, ErrorCode>,
        response: &mut ListOffsetsResponse,
    ) {
        let (topic, partition) = self.position;
        let entry = &mut response.topics[topic].partitions[partition];
        match result {
            Ok(Some(found)) if found.offset < self.upper => {
                entry.offset = found.offset.get();
                entry.timestamp = found.timestamp.get();
                if self.include_epoch {
                    entry.leader_epoch = found.leader_epoch.get();
                }
            }
            Ok(_) => entry.error_code = self.error_if_not_found.code(),
            Err(code) => entry.error_code = code.code(),
        }
    }
}

pub(super) fn error_code(error: &StorageError) -> ErrorCode {
    if error.kind == StorageErrorKind::Missing { ErrorCode::NotLeaderOrFollower } else { ErrorCode::KafkaStorageError }
}
