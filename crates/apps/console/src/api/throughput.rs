//! The recent rates of writes and reads. Where the brokers do not report them, each session measures the writes with
//! its own client, so they cover only that user's topics.

use std::sync::{Arc, Weak};
use std::time::{Duration, Instant};

use ottla_access::acl::Operation;
use ottla_operations::responsive;
use ottla_operations::throughput::{Reading, ThroughputSample, history};
use schemars::JsonSchema;
use serde::Serialize;

use super::sampler::Throughput;
use super::{NoQuery, Result, Routes, Session, User};

const MIN_INTERVAL: Duration = Duration::from_secs(2);
const MAX_INTERVAL: Duration = Duration::from_secs(30);
/// After each sample, the sampler pauses for this multiple of the time that the sample took, clamped between
/// `MIN_INTERVAL` and `MAX_INTERVAL`. This limits the load on a large cluster.
const PAUSE_FACTOR: u32 = 10;
/// How long sampling continues after the last request.
const IDLE_TIMEOUT: Duration = Duration::from_secs(600);

/// The recent rates of the whole cluster.
#[derive(Serialize, JsonSchema)]
struct Traffic {
    /// Up to an hour, oldest first.
    samples: Vec<ThroughputSample>,
    /// Whether the brokers have reported the rates. Otherwise they are the `samples` of `throughput`, without reads.
    is_reported: bool,
    /// What the samples leave out.
    omissions: Vec<String>,
}

pub(super) fn routes(routes: &mut Routes) {
    routes.get("throughput", "Returns the recent rate of writes", async |user: User, _: NoQuery| Ok(current(&user)));
    routes.report("traffic", "Returns the cluster's recent rates of writes and reads", traffic);
}

async fn traffic(user: User, _: NoQuery) -> Result<Traffic> {
    let reported = if user.may_on_cluster(Operation::Describe) { history(user.admin()).await? } else { None };
    Ok(match reported {
        Some(history) => Traffic { samples: history.items, is_reported: true, omissions: history.warnings },
        None => {
            let Throughput { samples, warnings, .. } = current(&user);
            Traffic { samples: samples.into(), is_reported: false, omissions: warnings }
        }
    })
}

fn current(user: &User) -> Throughput {
    let mut state = user.session.throughput.0.lock();
    if state.requested_at.replace(Instant::now()).is_none() {
        // Request the log sizes only if the user is authorized. Otherwise every sample would add denials to the audit
        // log.
        let with_sizes = user.may_on_cluster(Operation::Describe);
        tokio::spawn(sample(Arc::downgrade(&user.session), with_sizes));
    }
    state.throughput.clone()
}

async fn sample(session: Weak<Session>, with_sizes: bool) {
    let mut previous = None;
    while let Some(session) = session.upgrade() {
        let started_at = Instant::now();
        let admin = session.admin.avoiding(&responsive::probe(&session.probe_admin).await);
        let reading = Reading::take(&admin, with_sizes).await;
        {
            let mut state = session.throughput.0.lock();
            state.throughput.record(previous.as_ref(), &reading);

            if state.requested_at.take_if(|at| at.elapsed() > IDLE_TIMEOUT).is_some() {
                state.throughput.topics.clear();
                return;
            }
        }

        previous = reading.ok();
        tokio::time::sleep((started_at.elapsed() * PAUSE_FACTOR).clamp(MIN_INTERVAL, MAX_INTERVAL)).await;
    }
}
