//! Groups that keep losing members.

use std::sync::Arc;

use ottla_extension::rebalance::PollTimeout;
use ottla_text::{format_count, plural};

use crate::finding::Finding;
use crate::remedy::Remedy;
use crate::severity::Severity;
use crate::subject::Subject;

pub(crate) struct PollTimeouts {
    pub(crate) group: Arc<str>,
    pub(crate) last: PollTimeout,
    /// The mean time between the timeouts, if there were several.
    pub(crate) period_ms: Option<i64>,
}

impl Finding for PollTimeouts {
    const TITLE: &str = "Poll timeout";
    const SEVERITY: Severity = Severity::Notice;
    const DOCS: &str = "A consumer has left its group because it exceeded `max.poll.interval.ms`. If that keeps the \
        group from committing, it also has the problem [failing_records](#failing_records). See [Repeated \
        rebalances](../reference/lag.md#repeated-rebalances).";
    const LESSON: Option<&str> = Some("explore/run/slow-consumer");

    fn subjects(&self) -> Vec<Subject> {
        vec![Subject::Group { group: Arc::clone(&self.group) }]
    }

    fn sentence(&self) -> String {
        let PollTimeout { client_id, host, max_poll_interval_ms, is_guess, .. } = &self.last;
        let consumer = format!("Consumer \"{client_id}\" on {host}");
        let limit = format!("max.poll.interval.ms ({} ms)", format_count(*max_poll_interval_ms));

        let mut text = if *is_guess {
            format!(
                "{consumer} probably exceeded {limit}. This is a guess: it left without giving a reason, and rejoined \
                 without restarting."
            )
        } else {
            format!("{consumer} left the group, and reported that it exceeded {limit}.")
        };
        if let Some(period_ms) = self.period_ms {
            text += &format!(" The group has lost a member this way about every {} s.", (period_ms + 500) / 1000);
        }
        text
    }

    fn remedy(&self) -> Remedy {
        Remedy::advise(
            "Process fewer records between polls (max.poll.records), or raise max.poll.interval.ms. Records that were \
             not committed in time are delivered again.",
        )
    }
}

pub(crate) struct RepeatedRebalances {
    pub(crate) group: Arc<str>,
    pub(crate) trigger: String,
    pub(crate) count: usize,
    /// The reason that the last member gave for leaving (KIP-800).
    pub(crate) leave_reason: Option<String>,
}

impl RepeatedRebalances {
    /// Returns the trigger in words, and the advice for it.
    fn explain_trigger(&self) -> (String, &'static str) {
        match &*self.trigger {
            "member_left" => (
                "a member left".to_owned(),
                "This is normal during a deployment. Otherwise, keep the application from restarting.",
            ),
            "session_expired" => (
                "a member stopped sending heartbeats".to_owned(),
                "Look for consumers that crash, pause or lose their network for longer than the session timeout.",
            ),
            "sync_missed" | "rebalance_missed" => (
                "a member did not complete a rebalance in time".to_owned(),
                "Look for slow processing, or a slow rebalance listener.",
            ),
            other => (format!("of the trigger {other}"), "Check what keeps changing in the members or their topics."),
        }
    }
}

impl Finding for RepeatedRebalances {
    const TITLE: &str = "Repeated rebalances";
    const SEVERITY: Severity = Severity::Notice;
    const DOCS: &str = "One trigger has caused at least three rebalances of a group in ten minutes. See [Repeated \
        rebalances](../reference/lag.md#repeated-rebalances).";
    const LESSON: Option<&str> = Some("explore/run/rebalance-storm");

    fn subjects(&self) -> Vec<Subject> {
        vec![Subject::Group { group: Arc::clone(&self.group) }]
    }

    fn sentence(&self) -> String {
        let (because, _) = self.explain_trigger();
        let times = plural(self.count, "time");

        let mut text = format!("Group {} has recently rebalanced at least {times} because {because}.", self.group);
        if let Some(reason) = &self.leave_reason {
            text += &format!(" The last reason given was \"{reason}\".");
        }
        text
    }

    fn remedy(&self) -> Remedy {
        let (_, advice) = self.explain_trigger();
        Remedy::advise(advice)
    }
}
