//! Asks the leaders where their own lag monitors have found a crash loop.
//!
//! A command has no history in which to see how long a record has waited, and only a leader sees who fetches.

use alloc::vec::Vec;
use core::mem::replace;

use ottla_client_core::{Now, VersionedRequest};
use ottla_collections::OrdSet;
use ottla_extension::problem::{NodeProblem, StuckProblem};
use ottla_extension::report::{ProblemsRequest, Report as _};
use ottla_protocol::messages::ResponseBody;

use crate::group::GroupLag;
use crate::partition::PartitionLag;
use crate::query::{Queries, Query, Reply};

/// The records at which the leaders report a group as stuck.
pub(crate) type ReportedStuck = OrdSet<StuckProblem>;

/// Reads the problems of one leader.
#[derive(Debug, Default)]
pub(crate) struct StuckQuery {
    is_sent: bool,
    problems: Vec<NodeProblem>,
}

/// Returns a query for each leader of a partition in which a restarting group is behind.
pub(crate) fn queries(groups: &[GroupLag]) -> Queries<StuckQuery> {
    let mut queries = Queries::new();
    for GroupLag { group, partitions, .. } in groups {
        let restarting = partitions.iter().filter(|lag| group.offsets.restarts_in(&lag.partition.topic).is_some());
        for leader in restarting.filter(|lag| is_behind(lag)).filter_map(|lag| lag.leader.node) {
            queries.entry(leader).or_default();
        }
    }
    queries
}

pub(crate) fn results(queries: Queries<StuckQuery>) -> ReportedStuck {
    let mut reported = ReportedStuck::new();
    for problem in queries.into_values().flat_map(|query| query.problems) {
        if let NodeProblem::GroupStuck(stuck) = problem {
            reported.insert(stuck);
        }
    }
    reported
}

fn is_behind(lag: &PartitionLag) -> bool {
    lag.bounds.is_some_and(|bounds| lag.first_unread() < Some(bounds.high_watermark))
}

impl Query for StuckQuery {
    fn next_request(&mut self, _: Now) -> Option<VersionedRequest> {
        (!replace(&mut self.is_sent, true)).then(|| ProblemsRequest.to_request().into())
    }

    fn on_reply(&mut self, reply: Reply) {
        if let Ok(ResponseBody::DescribeCluster(response)) = reply {
            self.problems = ProblemsRequest::read(&response).unwrap_or_default();
        }
    }
}
