//! Closes the connections of clients around particular requests, with the rules of test mode's fault API.
//!
//! A crash rarely falls between the effect of a request and its response. A rule aims there.

use ottla_engine::effect::Response;
use ottla_protocol::messages::{ApiKey, ResponseBody};
use ottla_runtime::connection::Received;
use ottla_runtime::faults::{Amendment, Effect, Fault, Rule, Rules, When};

use super::{Plan, Simulation};
use crate::random::Random;

/// The APIs whose lost request or response a client must recover from without losing or repeating anything.
const APIS: [ApiKey; 8] = [
    ApiKey::Produce,
    ApiKey::Fetch,
    ApiKey::OffsetCommit,
    ApiKey::SyncGroup,
    ApiKey::ConsumerGroupHeartbeat,
    ApiKey::InitProducerId,
    ApiKey::TxnOffsetCommit,
    ApiKey::EndTxn,
];

/// Returns three rules if the plan calls for lost requests.
pub(super) fn rules_of(seed: u64, plan: &Plan) -> Rules {
    let mut rules = Rules::default();
    let mut random = Random::stream(seed, "fault rules");
    if plan.has_workload() && plan.has_faults && plan.loses_requests {
        for _ in 0..3 {
            let rule = Rule {
                effect: Effect::Disconnect,
                when: *random.pick(&[When::Before, When::After, When::After]),
                api: Some(*random.pick(&APIS)),
                times: Some(random.between(1, 20)),
                probability: Some(*random.pick(&[0.02, 0.2])),
                seed: random.next(),
                ..Rule::default()
            };
            rules.add(rule).expect("the rule is valid");
        }
    }

    rules
}

impl Simulation {
    /// Applies the rules to a client's request that has reached a machine. Returns true if the node does not get it.
    pub(super) fn maybe_intercept(&mut self, machine: usize, received: &mut Received) -> bool {
        let node = self.plan.node_id(machine);
        let id = received.request.origin.connection;
        if self.is_draining {
            return false;
        }
        let Some(connection) = self.connections.get_mut(id) else { return false };

        match self.rules.intercept(node, &mut received.request, &|_| None) {
            None => return false,
            Some(Fault::Amend(amendment)) => {
                connection.amendments.insert(received.correlation_id, amendment);
                return false;
            }
            Some(Fault::Respond(Response::Close(_))) => self.reset(id),
            Some(fault) => unreachable!("the rules only disconnect, but returned {fault:?}"),
        }

        true
    }
}

/// Returns the response that a rule lets through, or `None` if it closes the connection.
pub(super) fn amend(body: ResponseBody, amendment: Option<Amendment>) -> Option<ResponseBody> {
    let Some(amendment) = amendment else { return Some(body) };
    let mut response = Response::Body(Box::new(body));
    amendment.apply(&mut response);
    if let Response::Body(body) = response { Some(*body) } else { None }
}
