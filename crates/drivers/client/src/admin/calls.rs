//! Connects the requests of the sans-IO admin client to the futures that wait for them.

use std::collections::BTreeMap;

use ottla_client_core::{Admin, AdminEvent, Now, Target, VersionedRequest};
use ottla_protocol::ErrorCode;
use ottla_protocol::messages::{ApiKey, ResponseBody};
use tokio::sync::oneshot;
use tokio::time::Instant;

use crate::driver::{Machine, Status};
use crate::error::{Error, Result};
use crate::transport::ConnectionError;

/// The requests of the typed calls that a broker forwards to the active controller (KIP-590).
const FORWARDED: [ApiKey; 12] = [
    ApiKey::CreateTopics,
    ApiKey::DeleteTopics,
    ApiKey::CreatePartitions,
    ApiKey::IncrementalAlterConfigs,
    ApiKey::ElectLeaders,
    ApiKey::AlterPartitionReassignments,
    ApiKey::ListPartitionReassignments,
    ApiKey::DescribeQuorum,
    ApiKey::CreateAcls,
    ApiKey::DeleteAcls,
    ApiKey::AlterUserScramCredentials,
    ApiKey::AlterClientQuotas,
];

struct Call {
    target: Target,
    api: ApiKey,
    started_at: Instant,
    /// The number of connection failures before the call started.
    failures_before: u64,
    reply: oneshot::Sender<Result<ResponseBody>>,
}

pub(super) struct Calls {
    pub(super) core: Admin,
    calls: BTreeMap<u64, Call>,
    call_count: u64,
    failure_count: u64,
}

impl Calls {
    pub(super) const fn new(core: Admin) -> Self {
        Self { core, calls: BTreeMap::new(), call_count: 0, failure_count: 0 }
    }

    /// Sends a request, and returns the receiver of its response.
    pub(super) fn start(
        &mut self,
        now: Now,
        target: Target,
        request: VersionedRequest,
    ) -> oneshot::Receiver<Result<ResponseBody>> {
        let (reply, response) = oneshot::channel();
        self.call_count += 1;

        let api = request.api();
        let call = Call { target, api, started_at: Instant::now(), failures_before: self.failure_count, reply };
        self.calls.insert(self.call_count, call);
        self.core.send_versioned(now, self.call_count, target, request);
        response
    }

    /// Returns the start of the oldest request for the controller whose caller is still waiting.
    pub(super) fn oldest_forwarded(&self) -> Option<Instant> {
        self.calls.values().find(|it| FORWARDED.contains(&it.api) && !it.reply.is_closed()).map(|it| it.started_at)
    }

    fn complete(&mut self, token: u64, result: Result<ResponseBody>) {
        if let Some(call) = self.calls.remove(&token) {
            // Ignore a send error, because the caller may have stopped waiting.
            let _ = call.reply.send(result);
        }
    }

    /// Fails the unsent calls whose target has proved unreachable, so that they do not wait for their timeout.
    fn fail_unreachable(&mut self, status: &Status) {
        let failure = |(token, call): (&u64, &Call)| Some((*token, self.failure_of(call, status)?.clone()));
        for (token, error) in self.calls.iter().filter_map(failure).collect::<Vec<_>>() {
            if self.core.cancel(token) {
                self.complete(token, Err(error.into()));
            }
        }
    }

    fn failure_of<'a>(&'a self, call: &Call, status: &'a Status) -> Option<&'a ConnectionError> {
        match self.core.brokers().find(|broker| call.target == Target::Broker(broker.id)) {
            Some(broker) => status.failure_of(&broker.address, call.failures_before),
            None => status.failure_of_all(self.core.brokers().map(|it| &it.address), call.failures_before),
        }
    }
}

impl Machine for Calls {
    type Core = Admin;

    fn core(&mut self) -> &mut Admin {
        &mut self.core
    }

    fn dispatch(&mut self, status: &Status) -> bool {
        while let Some(AdminEvent { token, result }) = self.core.poll_event() {
            self.complete(token, result.map_err(|code| explain(code, status)));
        }

        if self.failure_count != status.failure_count() {
            self.failure_count = status.failure_count();
            self.fail_unreachable(status);
        }
        false
    }

    fn close(&mut self, _: Now) {
        self.core.close();
    }

    fn is_closed(&self) -> bool {
        self.core.is_closed()
    }

    fn abandon(&mut self) {
        self.calls.clear();
    }
}

/// Builds the `Error` for a request that got no response.
#[allow(clippy::wildcard_enum_match_arm, reason = "`AdminEvent` lists the possible codes")]
fn explain(code: ErrorCode, status: &Status) -> Error {
    let connection = status.connection_error();
    match code {
        ErrorCode::BrokerNotAvailable => Error::TimedOut { operation: "connecting to the broker", connection },
        ErrorCode::NetworkException | ErrorCode::RequestTimedOut => Error::NoResponse { code, connection },
        ErrorCode::UnsupportedVersion => {
            Error::Broker { code, message: Some("the broker does not support this request".into()) }
        }
        _ => code.into(),
    }
}
