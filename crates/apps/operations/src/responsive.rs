//! Keeps a frozen broker, or a quorum without a leader, from delaying a report, and explains why a change is waiting.
//!
//! A report starts with a probe, and then leaves out the brokers that have not responded. It gives a slow broker a
//! deadline. The others keep their usual timeouts, so that a large cluster still gets a complete report.

use std::future::pending;
use std::time::Duration;

use futures_util::future::join;
use ottla_client::admin::{Metadata, Probe};
use ottla_client::{Admin, Error, ErrorCode, NodeId, TopicPartition};
use ottla_collections::{OrdSet, Order as _};
use tokio::time::{Instant, sleep, timeout};

use crate::failure::{self, Failure, Rejection};
use crate::text::abbreviate;

const PROBE_TIMEOUT: Duration = Duration::from_millis(750);
/// The time for the probe and a request to the controller together.
const DEADLINE: Duration = Duration::from_millis(1700);
/// The time for the probe and all requests to a slow broker together.
const SLOW_BROKER_DEADLINE: Duration = Duration::from_millis(1500);
/// The time that each of the checks of [`delays`] has after the probe.
const CHECK_TIMEOUT: Duration = Duration::from_millis(600);
/// A probe that takes this long explains a delay, even if no broker is slower than the others.
const SLOW_PROBE: Duration = Duration::from_millis(250);
/// How long a registry may take before the brokers are probed. It usually responds sooner, and then no broker is
/// needed.
const REGISTRY_PROBE_DELAY: Duration = Duration::from_millis(250);
const NO_CONTROLLER: &str = "no active controller responds";
/// The default of `kafkastore.topic`.
pub(crate) const REGISTRY_TOPIC: &str = "_schemas";
/// A client whose `default.api.timeout.ms` is longer than this waits longer in proportion.
const USUAL_API_TIMEOUT: Duration = Duration::from_secs(30);

/// Finds the brokers that do not respond promptly. Pass the result to [`Admin::avoiding`].
pub async fn probe(admin: &Admin) -> Probe {
    admin.probe(scaled(PROBE_TIMEOUT, api_timeout(admin))).await
}

/// Like [`probe`], for a report that starts now. It also stops waiting for a slow broker in time.
pub async fn probe_for_report(admin: &Admin) -> Probe {
    let deadline = Instant::now() + scaled(SLOW_BROKER_DEADLINE, api_timeout(admin));
    probe(admin).await.with_deadline(deadline)
}

/// Returns the client for a report's requests to the controller, which gives up soon.
///
/// Without an active controller, these requests hang and block all later requests on their connection. A caller that
/// polls must therefore pass a client that it uses for nothing else.
#[must_use]
pub fn forwarder(admin: &Admin, probe: &Probe) -> Admin {
    let admin = admin.avoiding(probe);
    admin.limited_to(controller_timeout(&admin))
}

/// Names the brokers that `admin` avoids, as in "broker 2 is not responding". Returns `None` if there are none.
#[must_use]
pub fn missing_brokers(admin: &Admin) -> Option<String> {
    describe_brokers(&admin.avoided_brokers().collect(), "not responding")
}

/// Like [`missing_brokers`], and also names the slow brokers for which `admin` still waits.
#[must_use]
pub fn late_brokers(admin: &Admin) -> Option<String> {
    let slow = admin.slow_brokers().filter(|id| !admin.avoided_brokers().any(|it| it == *id));
    let causes = [missing_brokers(admin), describe_brokers(&slow.collect(), "slow")];
    causes.into_iter().flatten().reduce(|missing, slow| format!("{missing}, and {slow}"))
}

/// Names everything in the cluster that can keep a request waiting: late brokers, a missing controller, and partitions
/// without a leader. Takes at most about 1.4 seconds.
///
/// `prober` must have no slow requests in flight. The controller is checked only with a client for the [`forwarder`].
pub async fn delays(prober: &Admin, admin: &Admin, for_controller: Option<&Admin>) -> Vec<String> {
    let started_at = Instant::now();
    let all_slow = || "the brokers are slow".to_owned();
    let Ok(probe) = timeout(PROBE_TIMEOUT + CHECK_TIMEOUT, probe(prober)).await else { return vec![all_slow()] };

    let limited = |admin: &Admin| admin.avoiding(&probe).limited_to(CHECK_TIMEOUT);
    let admin = limited(admin);
    let brokers = late_brokers(&admin);
    if brokers.is_none() && started_at.elapsed() > SLOW_PROBE {
        // The other checks could time out only because of that.
        return vec![all_slow()];
    }

    let controller = async { limited(for_controller?).describe_quorum().await.err().filter(Error::is_retriable) };
    let (controller, metadata) = join(Box::pin(controller), Box::pin(admin.metadata())).await;
    let leaders = metadata.ok().and_then(|metadata| missing_leaders(&metadata, |_| true));
    [brokers, controller.map(|_| NO_CONTROLLER.to_owned()), leaders].into_iter().flatten().collect()
}

/// Names the partitions that have no leader and satisfy `is_relevant`, and the brokers of their replicas. Returns
/// `None` if there are none.
pub fn missing_leaders(metadata: &Metadata, is_relevant: impl Fn(&TopicPartition) -> bool) -> Option<String> {
    let mut offline =
        Vec::from_iter(metadata.partitions().filter(|(name, it)| it.leader.is_none() && is_relevant(name)));

    // The list is abbreviated, so the many partitions of internal topics come last.
    offline.order_by_key(|(name, _)| name.topic.starts_with('_'));

    let brokers = name_brokers(&offline.iter().flat_map(|(_, it)| &it.replicas).copied().collect())?;
    let names = abbreviate(&Vec::from_iter(offline.iter().map(|(name, _)| name)));
    Some(format!("{names} on {brokers} {} no leader", if offline.len() == 1 { "has" } else { "have" }))
}

/// Awaits a call that needs the partitions that satisfy `is_needed`. If the call is slow and one of them has no leader,
/// gives up instead of waiting for a broker to return.
///
/// # Errors
/// Names the partitions that have no leader.
pub async fn unless_offline<T>(
    admin: &Admin,
    is_needed: impl Fn(&TopicPartition) -> bool,
    call: impl Future<Output = T>,
) -> Result<T, failure::Error> {
    let offline = async {
        sleep(scaled(PROBE_TIMEOUT, api_timeout(admin))).await;
        missing_leaders(&admin.metadata().await.ok()?, is_needed)
    };
    tokio::select! {
        output = Box::pin(call) => Ok(output),
        Some(offline) = Box::pin(offline) => {
            let rejection = Rejection::new(Failure::TimedOut, offline).code(ErrorCode::LeaderNotAvailable);
            Err(rejection.hint("start a broker that has a replica").into())
        }
    }
}

/// Explains why a request of a [`forwarder`] has failed, if the reason is that no controller has responded.
#[must_use]
pub fn missing_controller(forwarder: &Admin, error: &Error) -> Option<String> {
    error.is_retriable().then(|| describe_missing_controller(forwarder))
}

/// Completes, with an explanation, once `admin` has waited for the controller for as long as a [`forwarder`] would.
pub async fn controller_outage(admin: &Admin) -> String {
    while let Some(left) = controller_timeout(admin).checked_sub(admin.controller_wait().unwrap_or_default()) {
        sleep(left).await;
    }
    describe_missing_controller(admin)
}

/// Completes, with an explanation, once a read of the schema registry should be abandoned because a broker is
/// unresponsive or the registry's topic is offline. The registry must first read the end of that topic, for which it
/// would wait until a failover.
///
/// `admin` is polled only if the read is slow. The brokers are probed unless it already avoids some.
pub async fn registry_outage(admin: impl Future<Output = Option<Admin>>) -> String {
    sleep(REGISTRY_PROBE_DELAY).await;
    let Some(mut admin) = admin.await else { return pending().await };
    if admin.avoided_brokers().next().is_none() {
        // A dead broker fails the probe at once, but the registry may not need it.
        let probe_ended = sleep(scaled(PROBE_TIMEOUT, api_timeout(&admin)));
        admin = admin.avoiding(&probe(&admin).await);
        probe_ended.await;
    }

    let offline = async { missing_leaders(&admin.metadata().await.ok()?, |it| &*it.topic == REGISTRY_TOPIC) };
    let Some(cause) = offline.await.or_else(|| missing_brokers(&admin)) else { return pending().await };
    format!("the schema registry cannot read its topic in time: {cause}")
}

/// Extends `limit` for a user who has chosen a long timeout, and so expects a slow network.
#[must_use]
pub fn scaled(limit: Duration, api_timeout: Duration) -> Duration {
    limit.mul_f64(api_timeout.div_duration_f64(USUAL_API_TIMEOUT).max(1.0))
}

fn api_timeout(admin: &Admin) -> Duration {
    Duration::from_millis(admin.config().default_api_timeout_ms.into())
}

fn controller_timeout(admin: &Admin) -> Duration {
    let spent = if admin.avoided_brokers().next().is_some() { PROBE_TIMEOUT } else { Duration::ZERO };
    scaled(DEADLINE.saturating_sub(spent), api_timeout(admin))
}

fn describe_missing_controller(admin: &Admin) -> String {
    let brokers = missing_brokers(admin).map(|brokers| format!(", and {brokers}")).unwrap_or_default();
    format!("{NO_CONTROLLER}{brokers}")
}

fn describe_brokers(ids: &OrdSet<NodeId>, state: &str) -> Option<String> {
    Some(format!("{} {} {state}", name_brokers(ids)?, if ids.len() == 1 { "is" } else { "are" }))
}

fn name_brokers(ids: &OrdSet<NodeId>) -> Option<String> {
    match &Vec::from_iter(ids.iter().map(ToString::to_string))[..] {
        [] => None,
        [id] => Some(format!("broker {id}")),
        [others @ .., last] => Some(format!("brokers {} and {last}", others.join(", "))),
    }
}
