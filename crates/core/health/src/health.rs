//! The list of problems, grouped by cause, and the status that follows from it.

use std::cmp::Reverse;

use ottla_collections::{OrdMap, OrdSet, Order as _};
use ottla_text::plural;
use schemars::JsonSchema;
use serde::Serialize;

use crate::component::Component;
use crate::findings::access::{DENIED_BY_ACLS, access_review};
use crate::impact;
use crate::kind::{Area, Kind};
use crate::problem::Problem;
use crate::severity::Severity;
use crate::subject::Subject;

/// Everything that is wrong with a cluster and its applications.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, JsonSchema)]
pub struct Health {
    /// The state of the cluster itself. Groups and applications do not affect it.
    pub status: Status,
    /// What applications cannot do now because of the cluster, in sentences, the most serious first.
    pub impact: Vec<String>,
    /// The status in words, with the number of groups and applications that need attention.
    pub summary: String,
    /// That number.
    pub applications_with_problems: usize,
    /// One entry per cause, most urgent first.
    pub problems: Vec<Problem>,
    /// Why problems may be missing.
    pub warnings: Vec<String>,
}

/// The state of a cluster, from the best to the worst.
#[derive(Debug, Clone, Copy, PartialEq, Eq, PartialOrd, Ord, Serialize, JsonSchema)]
#[serde(rename_all = "snake_case")]
pub enum Status {
    /// Nothing has failed.
    Healthy,
    /// No failure was found, but some facts could not be read.
    PartlyChecked,
    /// Clients are served, but the cluster tolerates fewer failures than it should.
    Degraded,
    /// Some requests fail.
    Failing,
}

impl Health {
    /// Combines the results of the [rules](crate::rules). `warnings` name the facts that could not be read.
    #[must_use]
    pub fn new(mut problems: Vec<Problem>, warnings: Vec<String>) -> Self {
        // The risky settings of applications would bury the rest, and each application's own display has them. Only
        // `acks=0` loses records that nothing else would report.
        problems.retain(|it| it.area.is_cluster() || it.severity > Severity::Notice || it.kind == Kind::Acks0);

        if problems.iter().any(|problem| problem.kind == Kind::AccessOnHold) {
            attribute_to_hold(&mut problems);
        }

        let of_cluster = problems.iter().filter(|problem| problem.area.is_cluster());
        let status = match of_cluster.map(|problem| problem.severity).max() {
            Some(Severity::Failing) => Status::Failing,
            Some(Severity::Degraded) => Status::Degraded,
            Some(Severity::Warning | Severity::Notice) | None if warnings.is_empty() => Status::Healthy,
            Some(Severity::Warning | Severity::Notice) | None => Status::PartlyChecked,
        };

        let impact = impact::describe(problems.iter().filter_map(|problem| problem.impact.as_ref()));
        let problems = group_by_cause(problems);
        let applications_with_problems = count_applications(&problems);
        let summary = summarize(status, applications_with_problems);
        Self { status, impact, summary, applications_with_problems, problems, warnings }
    }

    /// Iterates over all problems, including those that are effects.
    pub fn all(&self) -> impl Iterator<Item = &Problem> {
        self.problems.iter().flat_map(Problem::with_effects)
    }

    /// See [`Problem::select_cluster`].
    pub fn select_cluster(&mut self, flags: &str) {
        for problem in &mut self.problems {
            problem.select_cluster(flags);
        }
    }
}

/// Gives the denials among `problems` the cause and the remedy of the hold on access. No ACL would end them.
pub fn attribute_to_hold(problems: &mut [Problem]) {
    for problem in problems.iter_mut().filter(|problem| problem.kind == Kind::DeniedAccess) {
        problem.sentence = problem.sentence.replacen(DENIED_BY_ACLS, "The hold on access does not allow", 1);
        problem.remedy = access_review();
    }
}

/// Makes each problem that others explain an effect of their root cause, and returns the roots, most urgent first.
#[must_use]
pub fn group_by_cause(mut problems: Vec<Problem>) -> Vec<Problem> {
    // A leader's report and the group's lag can show the same problem.
    let mut seen = OrdSet::new();
    problems.retain(|problem| problem.area != Area::Groups || seen.insert(identity(problem)));

    // The kinds are listed from causes to effects, so one pass in that order suffices, and there can be no cycle.
    problems.order_by_key(|problem| problem.kind);

    let mut roots = Vec::<Problem>::new();
    let mut root_by_component = OrdMap::new();
    for mut problem in problems {
        let cause = find_root(&problem.awaited, &root_by_component)
            .or_else(|| find_root(&problem.explained_by, &root_by_component));
        for component in std::mem::take(&mut problem.disrupts) {
            root_by_component.entry(component).or_insert(cause.unwrap_or(roots.len()));
        }

        match cause {
            Some(index) => add_effect(&mut roots[index], problem),
            None => roots.push(problem),
        }
    }

    roots.order_by_key(|problem| Reverse((problem.is_cluster_failure(), problem.severity)));
    roots
}

/// A group has one problem for all its failing records, of which two sources may know different ones.
fn identity(problem: &Problem) -> (Kind, Vec<Subject>) {
    let count = if problem.kind == Kind::FailingRecords { 1 } else { problem.subjects.len() };
    (problem.kind, problem.subjects.iter().take(count).cloned().collect())
}

/// Returns the index of the first root cause, if all of `components` are disrupted.
fn find_root(components: &[Component], root_by_component: &OrdMap<Component, usize>) -> Option<usize> {
    let mut roots = Vec::new();
    for component in components {
        let mut enclosing = std::iter::successors(Some(component.clone()), Component::parent);
        roots.push(*enclosing.find_map(|component| root_by_component.get(&component))?);
    }
    roots.into_iter().min()
}

fn add_effect(root: &mut Problem, effect: Problem) {
    if root.area.is_cluster() == effect.area.is_cluster() {
        root.severity = root.severity.max(effect.severity);
    }
    root.effects.push(effect);
}

fn count_applications(roots: &[Problem]) -> usize {
    let of_applications = roots.iter().filter(|problem| !problem.area.is_cluster());
    OrdSet::from_iter(of_applications.filter_map(|problem| problem.subjects.first())).len()
}

fn summarize(status: Status, count: usize) -> String {
    let cluster = match status {
        Status::Healthy => "The cluster is healthy",
        Status::PartlyChecked => "The cluster could be checked only in part",
        Status::Degraded => "The cluster is degraded",
        Status::Failing => "The cluster is failing",
    };

    if count == 0 {
        return format!("{cluster}.");
    }

    let conjunction = if status == Status::Healthy { "but" } else { "and" };
    let verb = if count == 1 { "needs" } else { "need" };
    format!("{cluster}, {conjunction} {} {verb} attention.", plural(count, "application"))
}
