//! Applies the injected bugs of share groups.

use ottla_protocol::ErrorCode;
use ottla_protocol::messages::{RequestBody, ResponseBody};

use super::InjectedBug;
use crate::history::Verdict;
use crate::random::Random;

impl InjectedBug {
    /// Makes the node apply another acknowledgement type than the one that the history has.
    pub(super) fn tamper_with_share_request(self, body: &mut RequestBody) {
        let (sent, applied) = match self {
            Self::RenewalReleases => (Verdict::Renew, Verdict::Release),
            Self::AcceptanceIsForgotten => (Verdict::Accept, Verdict::Release),
            Self::ReleaseArchives => (Verdict::Release, Verdict::Gap),
            Self::DeadLetterIsDropped => (Verdict::Reject, Verdict::Gap),
            _ => return,
        };

        let RequestBody::ShareAcknowledge(request) = body else { return };
        let partitions = request.topics.iter_mut().flat_map(|topic| &mut topic.partitions);
        let codes = partitions.flat_map(|it| &mut it.acknowledgement_batches).flat_map(|it| &mut it.acknowledge_types);
        codes.filter(|code| **code == sent as i8).for_each(|code| *code = applied as i8);
    }

    pub(super) fn tamper_with_share_response(self, body: &mut ResponseBody, random: &mut Random) {
        match (self, body) {
            (Self::DeliveryCountIsStuck, ResponseBody::ShareFetch(response)) => {
                let partitions = response.responses.iter_mut().flat_map(|topic| &mut topic.partitions);
                partitions.flat_map(|it| &mut it.acquired_records).for_each(|it| it.delivery_count = 1);
            }
            (Self::ExpiredLockIsHonored, ResponseBody::ShareAcknowledge(response)) => {
                let partitions = response.responses.iter_mut().flat_map(|topic| &mut topic.partitions);
                partitions
                    .filter(|it| it.error_code == ErrorCode::InvalidRecordState.code())
                    .for_each(|it| it.error_code = 0);
            }
            (Self::StartOffsetRegresses, ResponseBody::DescribeShareGroupOffsets(response)) if random.chance(1, 3) => {
                let topics = response.groups.iter_mut().flat_map(|group| &mut group.topics);
                topics.flat_map(|topic| &mut topic.partitions).for_each(|it| it.start_offset /= 2);
            }
            _ => {}
        }
    }
}
