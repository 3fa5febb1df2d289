//! Executes the effects of a step, outside the core lock.

use std::sync::Arc;

use ottla_engine::Input;
use ottla_engine::effect::Response;
use ottla_runtime::validation::{PendingChecks, Tier};
use ottla_storage_api::remote::RemoteReport;

use super::work::Work;
use super::{Driver, InboxEntry, NodeState, Responder};

/// The number of responses that one task delivers. Each delivery usually writes to a socket, and one step can complete
/// thousands of requests, so the rest go to tasks that other network threads can run.
const RESPONSES_PER_TASK: usize = 64;

impl Driver {
    /// Executes the effects of a step. The results of the checks that run on this thread are added to `reports`.
    pub(super) fn execute(self: &Arc<Self>, work: &mut Work, reports: &mut Vec<InboxEntry>) {
        work.calls.drain(..).for_each(|queue| queue.wake());
        work.denials.drain(..).for_each(|denial| _ = self.with_security_sink(|sink| sink.on_denied(&denial)));
        self.respond(work);

        for job in work.computations.drain(..) {
            let driver = Arc::clone(self);
            self.pools.metadata.run(move || driver.step([job.run()]));
        }

        for (ticket, jobs) in work.checks.drain(..) {
            reports.extend(self.check(PendingChecks::new(ticket, jobs), Tier::Inline).map(InboxEntry::Input));
        }

        if !work.log_queues.is_empty() || !work.jobs.is_empty() || !work.handed_over.is_empty() {
            self.start_disk_jobs(work);
        }

        for (ticket, job) in work.remote_jobs.drain(..) {
            let remote = self.remote.get().expect("the core issues remote jobs only if the node has a store");
            let driver = Arc::clone(self);
            let storage = Arc::clone(&remote.storage);
            remote.runtime.spawn(async move {
                let result = storage.execute(job.clone()).await;
                driver.step([Input::Remote(Box::new(RemoteReport { ticket, job, result }))]);
            });
        }

        match work.state.take() {
            Some(NodeState::Ready) => self.become_ready(),
            Some(state) => drop(self.state.send_replace(state)),
            None => {}
        }
    }

    fn become_ready(&self) {
        let error = self.with_security_sink(|sink| sink.before_ready().err()).flatten();
        // The core may have stopped or failed in the meantime.
        self.state.send_if_modified(|state| {
            let is_starting = *state == NodeState::Starting;
            if is_starting {
                *state = error.map_or(NodeState::Ready, NodeState::Failed);
            }
            is_starting
        });
    }

    fn respond(&self, work: &mut Work) {
        work.responses
            .extend(work.unbuilt_responses.drain(..).map(|(responder, response)| (responder, response.run())));
        while work.responses.len() > RESPONSES_PER_TASK {
            let responses = work.responses.split_off(work.responses.len() - RESPONSES_PER_TASK);
            self.runtime.spawn(async move { deliver(responses) });
        }

        deliver(work.responses.drain(..));
        for (responder, response) in work.deferred_responses.drain(..) {
            self.pools.metadata.run(move || responder.build_and_respond(response));
        }
    }
}

fn deliver(responses: impl IntoIterator<Item = (Box<dyn Responder>, Response)>) {
    let mut responses = responses.into_iter().peekable();
    while let Some((responder, response)) = responses.next() {
        let connection = responder.connection();
        let next = responses.peek().and_then(|(next, _)| next.connection());
        responder.respond(response, next.is_some() && next == connection);
    }
}
