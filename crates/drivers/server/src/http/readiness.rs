//! Decides whether a node that has started is ready, so that a rolling restart may stop the next node.

use std::sync::Arc;

use ottla_engine::event::StallKind;
use ottla_engine::node::{CatchUp, CatchUpStatus};
use ottla_extension::problem::NodeProblem;
use ottla_protocol::ids::NodeId;
use parking_lot::Mutex;

use crate::driver::Driver;

/// The problems of the quorum come first, and are at most three. Hung disks follow.
const MAX_NODE_PROBLEMS: usize = 16;

/// The state that the readiness probe keeps between requests.
#[derive(Debug)]
pub(super) struct Readiness(Mutex<CatchUp>);

impl Readiness {
    pub(super) fn new(node: NodeId) -> Self {
        Self(Mutex::new(CatchUp::new(node)))
    }

    /// Checks that the node serves clients, that it takes part in a working quorum, that no disk hangs, and that its
    /// replicas have rejoined their ISRs.
    ///
    /// Damaged records and full disks are ignored. They can affect all nodes at once, and a load balancer would then
    /// cut clients off from the intact partitions too.
    ///
    /// # Errors
    /// Fails if the node is not ready. The message names no topic, because the probe is unauthenticated.
    pub(super) async fn check(&self, driver: &Arc<Driver>) -> Result<(), &'static str> {
        if !driver.is_ready() {
            // Fencing removes the broker from the ISRs, so its replicas have to catch up again.
            self.0.lock().reset();
            return Err("fenced or shutting down");
        }

        for problem in driver.problems(MAX_NODE_PROBLEMS) {
            if problem == NodeProblem::NoController {
                return Err("no active controller");
            } else if problem == NodeProblem::VoterRecovering {
                return Err("recovering the metadata log");
            } else if matches!(problem, NodeProblem::Stall(it) if it.kind == StallKind::HungLogDir && it.is_current) {
                return Err("a disk hangs");
            }
        }

        loop {
            let status = driver.with_image(|image| self.0.lock().advance(image));
            match status {
                CatchUpStatus::Complete => return Ok(()),
                CatchUpStatus::Behind => return Err("catching up"),
                CatchUpStatus::Unfinished => tokio::task::yield_now().await,
            }
        }
    }
}
