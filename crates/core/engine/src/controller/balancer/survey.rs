//! The DescribeLogDirs requests with which the balancer learns the free space and the sizes of the replicas.

use alloc::vec::Vec;

use ottla_collections::OrdMap;
use ottla_extension::tags::WANTS_WRITE_RATES_TAG;
use ottla_protocol::ids::NodeId;
use ottla_protocol::messages::{DescribeLogDirsRequest, DescribeLogDirsResponse};

use crate::interface::peer::{CallId, Link};
use crate::primitives::time::Mono;

/// How long a broker may take to respond, in ms. One whose disk hangs never does.
const TIMEOUT_MS: i64 = 10_000;

/// What a survey requests.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub(super) enum Detail {
    /// Only the free space, so that the responses do not grow with the cluster.
    Space,
    /// Also the size and the write rate of every replica.
    Sizes,
}

/// A request that the node has to send to a broker.
#[derive(Debug)]
pub(crate) struct SurveyRequest {
    pub(crate) id: CallId,
    pub(crate) broker: NodeId,
    pub(crate) timeout_ms: i64,
    pub(crate) body: DescribeLogDirsRequest,
}

#[derive(Debug)]
pub(super) struct Survey {
    pub(super) detail: Detail,
    /// The successful responses.
    pub(super) responses: OrdMap<NodeId, DescribeLogDirsResponse>,
    in_flight: OrdMap<CallId, NodeId>,
    deadline: Mono,
}

impl Survey {
    pub(super) fn begin(
        detail: Detail,
        brokers: Vec<NodeId>,
        last_number: &mut u64,
        now: Mono,
    ) -> (Self, Vec<SurveyRequest>) {
        let topics = (detail == Detail::Space).then(Vec::new);
        let mut body = DescribeLogDirsRequest { topics, ..Default::default() };
        WANTS_WRITE_RATES_TAG.mark(&mut body.unknown_tagged_fields);

        let mut requests = Vec::new();
        for broker in brokers {
            *last_number += 1;
            let id = CallId { link: Link::Balancer, number: *last_number };
            requests.push(SurveyRequest { id, broker, timeout_ms: TIMEOUT_MS, body: body.clone() });
        }

        let in_flight = requests.iter().map(|it| (it.id, it.broker)).collect();
        (Self { detail, responses: OrdMap::new(), in_flight, deadline: now.plus_ms(TIMEOUT_MS) }, requests)
    }

    /// Returns when the survey ends: at its timeout, or with its last response.
    pub(super) const fn deadline(&self) -> Mono {
        self.deadline
    }

    pub(super) fn on_response(&mut self, id: CallId, response: Option<DescribeLogDirsResponse>, now: Mono) {
        let Some(broker) = self.in_flight.remove(&id) else { return };
        if let Some(response) = response.filter(|it| it.error_code == 0 && !it.results.is_empty()) {
            self.responses.insert(broker, response);
        }

        if self.in_flight.is_empty() {
            self.deadline = now;
        }
    }
}
