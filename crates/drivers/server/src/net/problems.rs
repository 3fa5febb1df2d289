//! Adds what only the server knows to the facts from which problems follow.

use std::sync::Arc;

use ottla_extension::problem::{DamageProblem, NodeProblem};
use ottla_extension::quorum::MemberStatus;
use ottla_protocol::ids::Timestamp;
use ottla_usage::Report;

use super::Net;
use super::clients::Topics;

/// How long before its expiry a certificate is reported.
const CERTIFICATE_NOTICE_MS: i64 = 30 * 24 * 3_600_000;
/// The share of the connection limit above which the connections are reported.
const HIGH_CONNECTIONS_PERCENT: usize = 90;

impl Net {
    /// Returns all clients and the failed logins, or `None` if the node does not track them. May block.
    pub(crate) fn client_report(&self) -> Option<Report> {
        let config = &self.security.settings().config;
        let mut report = self.clients.as_ref()?.report(config.node_id.get(), &Topics::new(&self.driver, config));
        report.failed_logins = self.security.audit().failed_logins();
        Some(report)
    }

    /// Returns all problems of this node.
    pub(crate) fn problems(&self) -> Vec<NodeProblem> {
        let mut problems = self.driver.problems(usize::MAX);
        for usage in self.driver.storage().stray_usage().into_iter().filter(|usage| usage.count > 0) {
            let log_dir = Arc::from(usage.log_dir.to_string_lossy());
            problems.push(NodeProblem::StrayLogs { log_dir, count: usage.count, size_bytes: usage.size_bytes });
        }
        problems.iter_mut().for_each(resolve_path);
        problems.extend(self.volumes.problems(&problems));
        problems.extend(self.stuck_groups.problems());
        problems.extend(self.open_listeners());

        let pool = self.driver.storage().memory_pool();
        problems.extend(self.budgets().into_iter().filter_map(|report| report.into_problem(pool)));

        let open = self.connections.open();
        let max = self.max_connections();
        if open * 100 > max.saturating_mul(HIGH_CONNECTIONS_PERCENT) {
            problems.push(NodeProblem::ConnectionsNearLimit { open, max });
        }

        let now = self.driver.now().wall;
        for (listener, expires_at_seconds) in self.security.stats().expires_at_seconds {
            let expires_at = Timestamp::new(expires_at_seconds.saturating_mul(1000));
            if expires_at.get().saturating_sub(now.get()) < CERTIFICATE_NOTICE_MS {
                problems.push(NodeProblem::CertificateExpiring { listener, expires_at, has_expired: expires_at < now });
            }
        }
        problems
    }

    fn open_listeners(&self) -> Option<NodeProblem> {
        let mut listeners = Vec::from_iter(self.reachable_listeners.lock().iter().cloned());
        listeners.retain(|name| !self.security.listener(name).requires_authentication());

        let serves_everyone = self.security.settings().config.security.trusted_networks.has_everyone();
        (!listeners.is_empty()).then_some(NodeProblem::Open { listeners, serves_everyone })
    }
}

/// `log.dirs` may be relative to the node's working directory, which the reader of a report does not know.
fn resolve_path(problem: &mut NodeProblem) {
    if let NodeProblem::LogDirFull(path)
    | NodeProblem::StrayLogs { log_dir: path, .. }
    | NodeProblem::Damage(DamageProblem { log_dir: Some(path), .. })
    | NodeProblem::Leaderless(MemberStatus { log_dir: path, .. }) = problem
        && let Ok(absolute) = std::path::absolute(&**path)
    {
        *path = Arc::from(absolute.to_string_lossy());
    }
}
