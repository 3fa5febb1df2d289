//! Routes the inputs of held retention.

use ottla_extension::hold::Hold;
use ottla_protocol::ids::LogId;
use ottla_protocol::messages::ResponseBody;
use ottla_storage_api::log::LogDirUsage;

use super::Broker;
use crate::broker::storage::retention::apply_to_all;
use crate::context::Context;
use crate::interface::peer::CallId;

impl Broker {
    /// Handles a coordinator's response to a query for positions, or the request's failure (`None`).
    pub(crate) fn on_positions_response(&mut self, call: CallId, body: Option<&ResponseBody>, cx: &mut Context<'_>) {
        let released = self.retention.holds.on_response(call, body, &mut self.shared.replicas, cx);
        apply_to_all(&released, &mut self.shared.replicas, cx);
    }

    pub(super) fn on_positions_timer(&mut self, cx: &mut Context<'_>) {
        let released = self.retention.holds.on_query_timer(&mut self.shared.replicas, cx);
        apply_to_all(&released, &mut self.shared.replicas, cx);
    }

    pub(super) fn on_hold_space_measured(&mut self, directories: &[LogDirUsage], cx: &mut Context<'_>) {
        let replicas = &mut self.shared.replicas;
        let is_uploading = |replica: &_| self.remote.is_uploading(replica);
        let suspended = self.retention.holds.on_measured(directories, &self.log_dirs, is_uploading, replicas, cx);
        apply_to_all(&suspended, replicas, cx);

        if self.retention.holds.is_query_due() {
            let released = self.retention.holds.query(replicas, cx);
            apply_to_all(&released, replicas, cx);
        }
    }

    /// Checks the disk of a replica whose config has changed, so that health says at once if a new hold cannot apply.
    pub(super) fn check_new_hold(&mut self, log: LogId, cx: &mut Context<'_>) {
        self.retention.holds.visit(log, &mut self.shared.replicas, &self.log_dirs);
        if self.shared.replicas.get(log).and_then(|replica| replica.config.hold()).is_some_and(Hold::has_list) {
            self.retention.holds.measure(cx);
        }
    }
}
