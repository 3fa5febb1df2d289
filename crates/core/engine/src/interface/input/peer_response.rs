//! Responses from other nodes. The checksums of replicated batches are verified here, outside a step, because the work
//! is proportional to the replication traffic.

use alloc::boxed::Box;

use ottla_protocol::ErrorCode;
use ottla_protocol::messages::ResponseBody;
use ottla_protocol::messages::fetch_response::PartitionData;
use ottla_protocol::records::{Records, batches};

use super::Input;
use crate::interface::peer::{CallId, Link};

/// A response whose replicated batches have verified checksums. Only [`Input::peer_response`] creates one, so a driver
/// cannot skip the check.
#[derive(Debug, Clone)]
pub struct VerifiedResponse(Box<ResponseBody>);

impl VerifiedResponse {
    pub(crate) fn into_body(self) -> ResponseBody {
        *self.0
    }
}

impl Input {
    /// Creates the [`Input::PeerResponse`] for a call's response. If a replica fetcher receives a batch with a wrong
    /// checksum, all fetched records of that partition are replaced with the error `CORRUPT_MESSAGE`.
    #[must_use]
    pub fn peer_response(call: CallId, mut body: Box<ResponseBody>) -> Self {
        // Skip responses for the metadata log. The quorum verifies those batches when it decodes them. A repair uses
        // the batches up to the first wrong checksum, so the storage verifies those.
        if !matches!(call.link, Link::Quorum | Link::Repair)
            && let ResponseBody::Fetch(response) = &mut *body
        {
            let partitions = response.responses.iter_mut().flat_map(|topic| &mut topic.partitions);
            for partition in partitions.filter(|partition| has_wrong_checksum(partition)) {
                partition.error_code = ErrorCode::CorruptMessage.code();
                partition.records = None;
            }
        }

        Self::PeerResponse(call, Some(VerifiedResponse(body)))
    }
}

/// Returns whether any batch has a wrong checksum. The check stops at the first partial or malformed batch, because a
/// replica appends neither that batch nor any later one.
fn has_wrong_checksum(partition: &PartitionData) -> bool {
    let bytes = partition.records.as_ref().and_then(Records::in_memory);
    bytes.is_some_and(|bytes| batches(bytes).flatten().any(|batch| batch.check_crc().is_err()))
}

#[cfg(test)]
mod tests {
    use alloc::vec;
    use alloc::vec::Vec;

    use ottla_protocol::ids::Timestamp;
    use ottla_protocol::messages::FetchResponse;
    use ottla_protocol::messages::fetch_response::FetchableTopicResponse;
    use ottla_protocol::records::{BatchBuilder, NewRecord};

    use super::*;

    #[test]
    fn only_a_partition_with_a_wrong_checksum_loses_its_records() {
        let mut builder = BatchBuilder::new();
        builder.push(&NewRecord { timestamp: Timestamp::new(1), key: None, value: Some(b"v"), headers: &[] });
        let valid = builder.build().to_vec();
        let mut corrupt = valid.clone();
        *corrupt.last_mut().unwrap() ^= 1;
        let with_partial_batch = [&valid[..], &valid[..40]].concat();
        let expected = [(0, valid.len()), (ErrorCode::CorruptMessage.code(), 0), (0, with_partial_batch.len())];

        let partitions = [valid.clone(), [valid, corrupt].concat(), with_partial_batch]
            .map(|bytes| PartitionData { records: Some(Records::Memory(bytes.into())), ..Default::default() });
        let responses = vec![FetchableTopicResponse { partitions: partitions.into(), ..Default::default() }];
        let body = Box::new(FetchResponse { responses, ..Default::default() }.into());
        let input = Input::peer_response(CallId { link: Link::Replicas(0), number: 1 }, body);

        let Input::PeerResponse(_, Some(verified)) = input else { panic!("{input:?}") };
        let ResponseBody::Fetch(response) = verified.into_body() else { panic!("the API has changed") };
        let outcome = |it: &PartitionData| (it.error_code, it.records.as_ref().map_or(0, Records::size_bytes));
        assert_eq!(response.responses[0].partitions.iter().map(outcome).collect::<Vec<_>>(), expected);
    }
}
