//! Mirrors that have not been promoted (ADR 0042).

use std::sync::Arc;

use ottla_text::plural;
use ottla_text::shell::Command;

use crate::finding::Finding;
use crate::remedy::Remedy;
use crate::severity::Severity;
use crate::subject::Subject;

pub(crate) struct Mirror {
    pub(crate) name: String,
    pub(crate) state_topic: Arc<str>,
}

impl Mirror {
    fn subjects(&self) -> Vec<Subject> {
        vec![Subject::Topic { topic: Arc::clone(&self.state_topic) }]
    }

    fn command(&self, verb: &str) -> Command {
        Command::new(verb).arg(&self.name)
    }
}

pub(crate) struct StoppedMirrors {
    pub(crate) mirror: Mirror,
}

impl Finding for StoppedMirrors {
    const TITLE: &str = "Mirror stopped";
    const SEVERITY: Severity = Severity::Degraded;
    const DOCS: &str = "The process of a [mirror](../operate/mirror.md) has not written to this cluster for a minute. \
        The copy falls behind, and the source's retention or compaction may overtake it.";

    fn subjects(&self) -> Vec<Subject> {
        self.mirror.subjects()
    }

    fn sentence(&self) -> String {
        format!("The mirror {} has not reported for a minute, so its topics fall behind the source.", self.mirror.name)
    }

    fn remedy(&self) -> Remedy {
        Remedy::advise("Repeat its last command, `ottla mirror run` or `ottla mirror promote`.")
            .then_run("Or give it up, and delete its hidden topics:", self.mirror.command("mirror delete"))
    }
}

pub(crate) struct FailingMirrors {
    pub(crate) mirror: Mirror,
    pub(crate) first_problem: Arc<str>,
    pub(crate) problems: usize,
}

impl Finding for FailingMirrors {
    const TITLE: &str = "Mirror failing";
    const SEVERITY: Severity = Severity::Degraded;
    const DOCS: &str = "A [mirror](../operate/mirror.md#if-something-goes-wrong) is running, but cannot copy some \
        records, offsets or schemas. It cannot be promoted without `--force`.";

    fn subjects(&self) -> Vec<Subject> {
        self.mirror.subjects()
    }

    fn sentence(&self) -> String {
        let Self { mirror, first_problem, problems } = self;
        format!("The mirror {} has {}: {first_problem}.", mirror.name, plural(*problems, "problem"))
    }

    fn remedy(&self) -> Remedy {
        Remedy::run("List its problems, and follow the step that each one names:", self.mirror.command("mirror status"))
    }
}

pub(crate) struct RunningMirrors {
    pub(crate) mirror: Mirror,
    pub(crate) topics: usize,
    pub(crate) lag_offsets: Option<u64>,
    pub(crate) overtaken_offsets: u64,
}

impl Finding for RunningMirrors {
    const TITLE: &str = "Mirror running";
    const SEVERITY: Severity = Severity::Notice;
    const DOCS: &str = "A [mirror](../operate/mirror.md) is copying topics from another cluster. Clients cannot write \
        to them until it is promoted.";

    fn subjects(&self) -> Vec<Subject> {
        self.mirror.subjects()
    }

    fn sentence(&self) -> String {
        let lag = match self.lag_offsets {
            Some(0) => "has caught up with the source".to_owned(),
            Some(lag) => format!("is {} behind the source", plural(lag, "record")),
            None => "has not measured its lag yet".to_owned(),
        };
        let topics = plural(self.topics, "topic");
        let progress = format!("The mirror {} copies {topics}, and {lag}.", self.mirror.name);

        if self.overtaken_offsets == 0 {
            return progress;
        }
        format!("{progress} The source deleted {} before the copy got there.", plural(self.overtaken_offsets, "record"))
    }

    fn remedy(&self) -> Remedy {
        Remedy::run("Follow its progress:", self.mirror.command("mirror status"))
            .then("To switch over, stop the applications and run `ottla mirror promote`.")
    }
}
