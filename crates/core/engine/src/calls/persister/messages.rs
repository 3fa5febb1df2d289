//! The requests and responses of the five persister APIs, for both the coordinator and its clients. The APIs have the
//! same structure: a request names one group and lists partitions by topic, and a response has a result for each.

use alloc::string::ToString as _;
use alloc::sync::Arc;
use alloc::vec::Vec;

use ottla_protocol::ErrorCode;
use ottla_protocol::ids::{LeaderEpoch, LogId, Offset, PartitionId};
use ottla_protocol::messages::{self as m, RequestBody, ResponseBody};

use super::values::{ShareState, StateBatch, StateOperation, StoredState, batches_from_wire, batches_to_wire};
use crate::api::ShareStateBody;

/// The API that carries an operation.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub(crate) enum StateApi {
    Initialize,
    Read,
    Write,
    Delete,
    ReadSummary,
}

/// The operation is `None` if it has an unknown delivery state.
type RequestedOperation = (LogId, Option<StateOperation>);

pub(crate) type PartitionResult = (LogId, Result<StoredState, ErrorCode>);

/// Flattens the topics of a message into a list of partitions, and maps each partition `$it` to `$value`.
macro_rules! flatten {
    ($topics:expr, |$it:ident| $value:expr) => {
        $topics
            .iter()
            .flat_map(|topic| topic.partitions.iter().map(|partition| (topic.topic_id, partition)))
            .map(|(topic_id, $it)| (LogId { topic_id, partition: PartitionId::new($it.partition) }, $value))
            .collect()
    };
}

/// Builds the topics of a message from a list of partitions. Adjacent partitions of a topic share an entry. The
/// fields are computed from the pattern `$it`, which each partition's value must match.
macro_rules! nest {
    (
        $items:expr, $module:ident::{$topic:ident, $partition:ident},
        |$it:pat_param| { $($field:ident: $value:expr),* }
    ) => {
        $items
            .chunk_by(|a, b| a.0.topic_id == b.0.topic_id)
            .map(|of_topic| m::$module::$topic {
                topic_id: of_topic[0].0.topic_id,
                partitions: of_topic
                    .iter()
                    .map(|(log, item)| {
                        #[allow(irrefutable_let_patterns, reason = "only the patterns for operations can fail")]
                        let $it = item else { unreachable!("the operations of a request have the same API") };
                        m::$module::$partition {
                            partition: log.partition.get(),
                            $($field: $value,)*
                            ..Default::default()
                        }
                    })
                    .collect(),
                ..Default::default()
            })
            .collect()
    };
}

/// Returns a request's API, group and operations.
pub(crate) fn parse_request(body: ShareStateBody) -> (StateApi, Arc<str>, Vec<RequestedOperation>) {
    match body {
        ShareStateBody::InitializeShareGroupState(body) => {
            let operations = flatten!(body.topics, |partition| {
                let start_offset = Offset::from_wire(partition.start_offset);
                Some(StateOperation::Initialize { state_epoch: partition.state_epoch, start_offset })
            });
            (StateApi::Initialize, body.group_id.into(), operations)
        }
        ShareStateBody::ReadShareGroupState(body) => {
            let operations = flatten!(body.topics, |partition| Some(StateOperation::Read {
                leader_epoch: LeaderEpoch::new(partition.leader_epoch)
            }));
            (StateApi::Read, body.group_id.into(), operations)
        }
        ShareStateBody::WriteShareGroupState(body) => {
            let operations = flatten!(body.topics, |partition| batches_from_wire!(partition.state_batches)
                .filter(|batches| batches.iter().all(StateBatch::is_valid))
                .map(|batches| {
                    let state_epoch = partition.state_epoch;
                    let delivery_complete_count = partition.delivery_complete_count;
                    let start_offset = Offset::from_wire(partition.start_offset);
                    let state = ShareState { state_epoch, start_offset, delivery_complete_count, batches };
                    StateOperation::Write { leader_epoch: LeaderEpoch::new(partition.leader_epoch), state }
                }));
            (StateApi::Write, body.group_id.into(), operations)
        }
        ShareStateBody::DeleteShareGroupState(body) => {
            let operations = flatten!(body.topics, |it| Some(StateOperation::Delete));
            (StateApi::Delete, body.group_id.into(), operations)
        }
        ShareStateBody::ReadShareGroupStateSummary(body) => {
            let operations = flatten!(body.topics, |it| Some(StateOperation::ReadSummary));
            (StateApi::ReadSummary, body.group_id.into(), operations)
        }
    }
}

/// Returns the results in a response. Empty if `body` belongs to another API.
#[expect(clippy::wildcard_enum_match_arm, reason = "the persister sends no other requests")]
pub(crate) fn parse_response(body: &ResponseBody) -> Vec<PartitionResult> {
    let check = |code: i16| match ErrorCode::from_code(code) {
        Some(ErrorCode::None) => Ok(StoredState::default()),
        code => Err(code.unwrap_or(ErrorCode::UnknownServerError)),
    };

    let stored = |state_epoch, start_offset, delivery_complete_count, batches, leader_epoch| StoredState {
        state: ShareState {
            state_epoch,
            start_offset: Offset::from_wire(start_offset),
            delivery_complete_count,
            batches,
        },
        leader_epoch: LeaderEpoch::new(leader_epoch),
    };

    match body {
        ResponseBody::InitializeShareGroupState(body) => flatten!(body.results, |it| check(it.error_code)),
        ResponseBody::WriteShareGroupState(body) => flatten!(body.results, |it| check(it.error_code)),
        ResponseBody::DeleteShareGroupState(body) => flatten!(body.results, |it| check(it.error_code)),
        ResponseBody::ReadShareGroupState(body) => flatten!(body.results, |partition| {
            let batches = check(partition.error_code)
                .and(batches_from_wire!(partition.state_batches).ok_or(ErrorCode::InvalidRecordState));
            batches.map(|batches| stored(partition.state_epoch, partition.start_offset, -1, batches, -1))
        }),
        ResponseBody::ReadShareGroupStateSummary(body) => flatten!(body.results, |partition| {
            let summary = stored(
                partition.state_epoch,
                partition.start_offset,
                partition.delivery_complete_count,
                Vec::new(),
                partition.leader_epoch,
            );
            check(partition.error_code).and(Ok(summary))
        }),
        _ => Vec::new(),
    }
}

impl StateApi {
    pub(crate) const fn of(operation: &StateOperation) -> Self {
        match operation {
            StateOperation::Initialize { .. } => Self::Initialize,
            StateOperation::Read { .. } => Self::Read,
            StateOperation::Write { .. } => Self::Write,
            StateOperation::Delete => Self::Delete,
            StateOperation::ReadSummary => Self::ReadSummary,
        }
    }

    /// Builds a request. All operations must belong to this API.
    pub(crate) fn request(self, group: &str, operations: &[(LogId, &StateOperation)]) -> RequestBody {
        macro_rules! request {
            ($name:ident, $module:ident::$topic:ident, |$it:pat_param| $fields:tt) => {{
                let topics = nest!(operations, $module::{$topic, PartitionData}, |$it| $fields);
                m::$name { group_id: group.to_string(), topics, ..Default::default() }.into()
            }};
        }

        match self {
            Self::Initialize => request!(
                InitializeShareGroupStateRequest,
                initialize_share_group_state_request::InitializeStateData,
                |StateOperation::Initialize { state_epoch, start_offset }| {
                    state_epoch: *state_epoch,
                    start_offset: start_offset.map_or(-1, Offset::get)
                }
            ),
            Self::Read => request!(
                ReadShareGroupStateRequest,
                read_share_group_state_request::ReadStateData,
                |StateOperation::Read { leader_epoch }| { leader_epoch: leader_epoch.get() }
            ),
            Self::Write => request!(
                WriteShareGroupStateRequest,
                write_share_group_state_request::WriteStateData,
                |StateOperation::Write { leader_epoch, state }| {
                    state_epoch: state.state_epoch,
                    leader_epoch: leader_epoch.get(),
                    start_offset: state.start_offset.map_or(-1, Offset::get),
                    delivery_complete_count: state.delivery_complete_count,
                    state_batches: batches_to_wire!(write_share_group_state_request, state.batches)
                }
            ),
            Self::Delete => {
                request!(DeleteShareGroupStateRequest, delete_share_group_state_request::DeleteStateData, |_| {})
            }
            Self::ReadSummary => request!(
                ReadShareGroupStateSummaryRequest,
                read_share_group_state_summary_request::ReadStateSummaryData,
                |_| {}
            ),
        }
    }

    pub(crate) fn response(self, results: &[PartitionResult]) -> ResponseBody {
        let failed = StoredState::default();
        macro_rules! response {
            ($name:ident, $module:ident::$topic:ident $(, |$it:ident| { $($field:ident: $value:expr),+ })?) => {{
                let results = nest!(results, $module::{$topic, PartitionResult}, |result| {
                    error_code: result.as_ref().err().map_or(0, |code| code.code()),
                    error_message: result.as_ref().err().map(|code| message(*code).to_string())
                    $($(, $field: {
                        let $it = result.as_ref().unwrap_or(&failed);
                        $value
                    })+)?
                });
                m::$name { results, ..Default::default() }.into()
            }};
        }

        match self {
            Self::Initialize => {
                response!(
                    InitializeShareGroupStateResponse,
                    initialize_share_group_state_response::InitializeStateResult
                )
            }
            Self::Read => {
                response!(ReadShareGroupStateResponse, read_share_group_state_response::ReadStateResult, |it| {
                    state_epoch: it.state.state_epoch,
                    start_offset: it.state.start_offset.map_or(-1, Offset::get),
                    state_batches: batches_to_wire!(read_share_group_state_response, it.state.batches)
                })
            }
            Self::Write => response!(WriteShareGroupStateResponse, write_share_group_state_response::WriteStateResult),
            Self::Delete => {
                response!(DeleteShareGroupStateResponse, delete_share_group_state_response::DeleteStateResult)
            }
            Self::ReadSummary => response!(
                ReadShareGroupStateSummaryResponse,
                read_share_group_state_summary_response::ReadStateSummaryResult,
                |it| {
                    state_epoch: it.state.state_epoch,
                    leader_epoch: it.leader_epoch.get(),
                    start_offset: it.state.start_offset.map_or(-1, Offset::get),
                    delivery_complete_count: it.state.delivery_complete_count
                }
            ),
        }
    }
}

const fn message(code: ErrorCode) -> &'static str {
    if matches!(code, ErrorCode::InvalidRequest) {
        "The share-partition is not initialized, or the group id, partition or delivery state is invalid."
    } else {
        code.name()
    }
}
