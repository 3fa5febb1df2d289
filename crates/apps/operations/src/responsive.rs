//! Keeps a frozen broker, or a quorum without a leader, from delaying a report.
//!
//! A report starts with a probe, and then leaves out the brokers that have not responded. The others keep their usual
//! timeouts, so that a large cluster still gets a complete report.

use std::future::pending;
use std::time::Duration;

use ottla_client::admin::Probe;
use ottla_client::{Admin, Error};
use tokio::time::{Instant, sleep, sleep_until};

const PROBE_TIMEOUT: Duration = Duration::from_millis(750);
/// The time for the probe and a request to the controller or the registry together.
const DEADLINE: Duration = Duration::from_millis(1700);
/// How long a registry may take before the brokers are probed. It usually responds sooner, and then no broker is
/// needed.
const REGISTRY_PROBE_DELAY: Duration = Duration::from_millis(250);
/// A client whose `default.api.timeout.ms` is longer than this waits longer in proportion.
const USUAL_API_TIMEOUT: Duration = Duration::from_secs(30);

/// Finds the brokers that do not respond promptly. Pass the result to [`Admin::avoiding`].
pub async fn probe(admin: &Admin) -> Probe {
    admin.probe(scaled(PROBE_TIMEOUT, admin)).await
}

/// Returns the client for a report's requests to the controller, which gives up soon.
///
/// Without an active controller, these requests hang and block all later requests on their connection. A caller that
/// polls must therefore pass a client that it uses for nothing else.
#[must_use]
pub fn forwarder(admin: &Admin, probe: &Probe) -> Admin {
    let admin = admin.avoiding(probe);
    let spent = if admin.avoided_brokers().next().is_some() { PROBE_TIMEOUT } else { Duration::ZERO };
    admin.limited_to(scaled(DEADLINE.saturating_sub(spent), &admin))
}

/// Names the brokers that `admin` avoids, as in "broker 2 is not responding". Returns `None` if there are none.
#[must_use]
pub fn missing_brokers(admin: &Admin) -> Option<String> {
    match &Vec::from_iter(admin.avoided_brokers().map(|id| id.to_string()))[..] {
        [] => None,
        [id] => Some(format!("broker {id} is not responding")),
        [others @ .., last] => Some(format!("brokers {} and {last} are not responding", others.join(", "))),
    }
}

/// Explains why a request of a [`forwarder`] has failed, if the reason is that no controller has responded.
#[must_use]
pub fn missing_controller(forwarder: &Admin, error: &Error) -> Option<String> {
    let brokers = missing_brokers(forwarder).map(|brokers| format!(", and {brokers}")).unwrap_or_default();
    error.is_retriable().then(|| format!("no active controller responds{brokers}"))
}

/// Completes, with an explanation, once a read of the schema registry should be abandoned because a broker is
/// unresponsive. The registry must first read the end of its topic, for which it would wait until a failover.
///
/// `probed` returns a client that avoids the unresponsive brokers. It is polled only if the read is slow.
pub async fn registry_outage(probed: impl Future<Output = Option<Admin>>) -> String {
    let started_at = Instant::now();
    sleep(REGISTRY_PROBE_DELAY).await;
    let Some(admin) = probed.await else { return pending().await };
    let Some(brokers) = missing_brokers(&admin) else { return pending().await };
    sleep_until(started_at + scaled(DEADLINE, &admin)).await;
    format!("the schema registry cannot read its topic in time: {brokers}")
}

fn scaled(limit: Duration, admin: &Admin) -> Duration {
    let api_timeout = Duration::from_millis(admin.config().default_api_timeout_ms.into());
    limit.mul_f64(api_timeout.div_duration_f64(USUAL_API_TIMEOUT).max(1.0))
}
