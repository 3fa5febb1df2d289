//! What the service asks of its driver.

use ottla_engine::{Mono, Now};
use ottla_protocol::ids::Offset;
use ottla_registry::{DecodeError, Response};

use super::calls::Call;
use super::metadata::Metadata;
use super::replica::{Job, RequestId};

/// The delay before a failed request to a broker is retried.
const RETRY_BACKOFF_MS: i64 = 50;

/// An action for the driver.
#[derive(Debug)]
pub enum Effect {
    /// Send a request to a broker, and report the result.
    Call(Box<Call>),
    /// Run a job on the replica, and report that it has finished.
    Run(Job),
    /// Respond to a request.
    Respond(RequestId, Response),
    /// The replica has caught up, or the message says why it has not.
    CaughtUp(RequestId, Result<(), String>),
    /// Log or count something.
    Notify(Notice),
}

/// Something for the log or the metrics.
#[derive(Debug)]
pub enum Notice {
    /// The topic has lost records that the replica had applied. The replica is loaded again.
    LostRecords,
    /// The topic has been unreadable for longer than a failover takes.
    Unreadable(String),
    /// The record at this offset is ignored, or some of it.
    InvalidRecord(Offset, DecodeError),
    /// Another registry uses the topic. The message explains that.
    ReadOnly(String),
    /// A write is retried because another node wrote first.
    Conflict,
}

/// What every component receives.
pub(super) struct Context<'a> {
    pub(super) now: Now,
    pub(super) metadata: &'a Metadata,
    pub(super) effects: Vec<Effect>,
}

impl Context<'_> {
    pub(super) fn send(&mut self, call: Call) {
        self.effects.push(Effect::Call(Box::new(call)));
    }

    pub(super) fn notify(&mut self, notice: Notice) {
        self.effects.push(Effect::Notify(notice));
    }

    /// Returns when to retry a request that has just failed.
    pub(super) const fn retry_at(&self) -> Option<Mono> {
        Some(self.now.mono.plus_ms(RETRY_BACKOFF_MS))
    }

    /// Returns whether a timer is still running, and clears it if it has expired.
    pub(super) fn must_wait(&self, timer: &mut Option<Mono>) -> bool {
        timer.take_if(|at| *at <= self.now.mono);
        timer.is_some()
    }

    /// Returns the time since `earlier`, in ms.
    pub(super) const fn elapsed_ms(&self, earlier: Mono) -> u64 {
        self.now.mono.since_us(earlier) / 1000
    }
}
