//! One problem, as every display shows it.

use std::fmt;

use schemars::JsonSchema;
use serde::Serialize;

use crate::component::Component;
use crate::impact::Impact;
use crate::kind::{Area, Kind, Listed};
use crate::remedy::Remedy;
use crate::severity::Severity;
use crate::subject::Subject;

/// Something that is wrong or risky, and what to do about it. Its texts can contain names that clients have chosen.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, JsonSchema)]
pub struct Problem {
    /// The kind, which has a section in `ottla docs troubleshoot/problems`.
    pub kind: Kind,
    /// The area of the kind.
    pub area: Area,
    /// How urgent it is, including its effects on the cluster.
    pub severity: Severity,
    /// A few words for a label.
    pub title: &'static str,
    /// What has the problem. A display may shorten this list.
    pub subjects: Vec<Subject>,
    /// What is wrong, and what follows from it.
    pub sentence: String,
    /// How long ago a client last had the error, if it has been silent since. It may have exited.
    pub last_seen_ms_ago: Option<u64>,
    /// What to do.
    pub remedy: Remedy,
    /// The page of the explorer or the guide that shows such a problem, relative to the console's URL.
    pub lesson: Option<&'static str>,
    /// The problems that this one causes, directly or not. They have no effects of their own.
    pub effects: Vec<Self>,
    #[serde(skip)]
    pub(crate) impact: Option<Impact>,
    #[serde(skip)]
    pub(crate) disrupts: Vec<Component>,
    #[serde(skip)]
    pub(crate) explained_by: Vec<Component>,
    #[serde(skip)]
    pub(crate) awaited: Vec<Component>,
}

impl Problem {
    pub(crate) fn new<F: Listed>(finding: F) -> Self {
        let severity = finding.severity();
        let subjects = finding.subjects();
        debug_assert!(severity <= F::SEVERITY, "{} is more severe than its definition", F::KIND.name());
        debug_assert!(!subjects.is_empty(), "{} has no subject", F::KIND.name());

        Self {
            kind: F::KIND,
            area: F::KIND.area(),
            severity,
            title: F::TITLE,
            subjects,
            sentence: finding.sentence(),
            last_seen_ms_ago: None,
            remedy: finding.remedy(),
            lesson: F::LESSON,
            effects: Vec::new(),
            impact: finding.impact(),
            disrupts: finding.disrupts(),
            explained_by: finding.explained_by(),
            awaited: finding.awaited().map(Component::of_awaited).unwrap_or_default(),
        }
    }

    /// Returns whether the problem makes the cluster degraded or failing.
    #[must_use]
    pub fn is_cluster_failure(&self) -> bool {
        self.area.is_cluster() && self.severity >= Severity::Degraded
    }

    /// Returns whether the group is one of the subjects.
    #[must_use]
    pub fn is_about_group(&self, id: &str) -> bool {
        self.subjects.iter().any(|subject| matches!(subject, Subject::Group { group } if **group == *id))
    }

    /// Iterates over this problem and its effects.
    pub fn with_effects(&self) -> impl Iterator<Item = &Self> {
        std::iter::once(self).chain(&self.effects)
    }

    /// Adds `flags`, which are already quoted, to the commands, so that they act on the cluster that has the problem.
    pub fn select_cluster(&mut self, flags: &str) {
        self.remedy.select_cluster(flags);
        for effect in &mut self.effects {
            effect.select_cluster(flags);
        }
    }
}

/// Writes the sentence and the remedy as one paragraph.
impl fmt::Display for Problem {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        write!(f, "{} {}", self.sentence, self.remedy)
    }
}
