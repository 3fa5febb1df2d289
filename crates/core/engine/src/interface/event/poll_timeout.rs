//! The event of a consumer that exceeded `max.poll.interval.ms`.

use alloc::string::String;
use core::net::IpAddr;

/// A member left its group because its application did not poll in time.
#[derive(Debug, Clone, PartialEq, Eq)]
pub struct PollTimeout {
    /// The id of the member that left.
    pub member_id: String,
    /// The member's `client.id`, truncated if it is long.
    pub client_id: String,
    /// The member's IP address.
    pub host: IpAddr,
    /// The member's rebalance timeout, which consumers set to their `max.poll.interval.ms`.
    pub max_poll_interval_ms: i32,
    /// Whether the coordinator inferred the cause, because the member stated none.
    pub is_guess: bool,
}
