//! What each kind of problem must define.

use ottla_extension::problem::Awaited;

use crate::component::Component;
use crate::impact::Impact;
use crate::remedy::Remedy;
use crate::severity::Severity;
use crate::subject::Subject;

/// The facts of one problem, and what they mean. Each kind of problem is a type with this trait.
pub(crate) trait Finding {
    /// See [`Definition::title`].
    const TITLE: &str;
    /// See [`Definition::severity`].
    const SEVERITY: Severity;
    /// See [`Definition::docs`].
    const DOCS: &str;
    /// See [`Definition::lesson`].
    const LESSON: Option<&str> = None;
    /// False if only a client of the cluster has the facts, so that no metric counts the problem.
    const IS_VISIBLE_TO_NODES: bool = true;

    /// Returns what has the problem. There is at least one subject.
    fn subjects(&self) -> Vec<Subject>;

    /// Says what is wrong and what follows from it, in full sentences that name the subjects.
    fn sentence(&self) -> String;

    /// Says what to do. A test in `conformance/tests/remedies` does exactly that.
    fn remedy(&self) -> Remedy;

    /// Returns the severity of this case, which is at most [`Self::SEVERITY`].
    fn severity(&self) -> Severity {
        Self::SEVERITY
    }

    /// Returns what applications cannot do because of this problem of the cluster, if that is certain.
    fn impact(&self) -> Option<Impact> {
        None
    }

    /// Returns what does not work because of this problem.
    fn disrupts(&self) -> Vec<Component> {
        Vec::new()
    }

    /// If other problems disrupt all of these components, this problem is only their effect.
    fn explained_by(&self) -> Vec<Component> {
        Vec::new()
    }

    /// Returns what the reporting node waits for. If that is disrupted, it is the cause, whatever
    /// [`Self::explained_by`] returns.
    fn awaited(&self) -> Option<&Awaited> {
        None
    }
}

/// What all problems of one kind have in common.
#[derive(Debug, Clone, Copy)]
pub struct Definition {
    /// A few words for a label.
    pub title: &'static str,
    /// The highest severity that such a problem can have.
    pub severity: Severity,
    /// The kind's section of `docs/troubleshoot/problems.md`, in Markdown.
    pub docs: &'static str,
    /// The page of the explorer or the guide that shows the problem, relative to the console's URL.
    pub lesson: Option<&'static str>,
    /// Whether the metrics count such problems, so that they cause alerts. Notices never do.
    pub has_alert: bool,
}

impl Definition {
    pub(crate) fn of<F: Finding>() -> Self {
        const { assert!(!F::DOCS.is_empty(), "a kind of problem needs its section in the docs") };

        let has_alert = F::IS_VISIBLE_TO_NODES && F::SEVERITY > Severity::Notice;
        Self { title: F::TITLE, severity: F::SEVERITY, docs: F::DOCS, lesson: F::LESSON, has_alert }
    }
}
