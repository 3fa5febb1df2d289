//! Compares two schemas, without recursion.
//!
//! The first pass visits each reachable pair of types once. A pair is compatible unless a violation propagates to it,
//! which also gives the right result for recursive types. The second pass follows the failed pairs from the root, and
//! reports each violation at the first field that leads to it.

use ottla_collections::{OrdMap, OrdSet};

use super::explain::{Finding, explain};
use super::resolution::{Pair, Rules};
use super::tree::Tree;
use crate::limits::{MAX_INCOMPATIBILITIES, excerpt};
use crate::{Budget, Direction, Incompatibility, TooComplex};

/// The budget steps charged for storing a pair, so that the budget limits memory as well as time.
const STEPS_PER_PAIR: usize = 3;
/// The maximum number of fields in a reported path. The outer ones are omitted.
const MAX_PATH_FIELDS: usize = 20;

pub(super) fn compare(
    new: &Tree,
    old: &Tree,
    direction: Direction,
    budget: &mut Budget,
) -> Result<Vec<Incompatibility>, TooComplex> {
    let (reader, writer) = direction.orient(new, old);
    let rules = Rules::new(reader, writer, budget)?;
    let root = Pair { reader: reader.root, writer: writer.root };
    let failed = failed_pairs(&rules, root, budget)?;
    let mut report = Report { rules, direction, failed, trail: Vec::new(), found: Vec::new() };

    let mut pending = vec![Visit { pair: root, declared: root, field: None, is_in_branch: false }];
    let mut visited = OrdSet::new();
    while let Some(visit) = pending.pop() {
        if report.found.len() < MAX_INCOMPATIBILITIES
            && report.failed.contains(&visit.pair)
            && visited.insert((visit.pair, visit.is_in_branch))
        {
            pending.extend(report.visit(visit, budget)?.into_iter().rev());
        }
    }

    Ok(report.found)
}

#[derive(Default)]
struct Node {
    dependents: Vec<Pair>,
    /// How many of the pair's dependencies may still fail without failing the pair.
    spare_count: usize,
}

fn failed_pairs(rules: &Rules<'_>, root: Pair, budget: &mut Budget) -> Result<OrdSet<Pair>, TooComplex> {
    let mut nodes = OrdMap::from([(root, Node::default())]);
    let mut unvisited = vec![root];
    let mut failing = Vec::new();
    while let Some(pair) = unvisited.pop() {
        let conditions = rules.conditions(pair, budget)?;
        budget.spend(STEPS_PER_PAIR * conditions.dependencies.len())?;

        if !conditions.violations.is_empty() {
            failing.push(pair);
        } else if conditions.is_choice {
            nodes.entry(pair).or_default().spare_count = conditions.dependencies.len().saturating_sub(1);
        }

        for dependency in conditions.dependencies {
            let node = nodes.entry(dependency.pair).or_insert_with(|| {
                unvisited.push(dependency.pair);
                Node::default()
            });
            node.dependents.push(pair);
        }
    }

    Ok(propagate(nodes, failing))
}

/// Returns the `failing` pairs and all that fail because of them.
fn propagate(mut nodes: OrdMap<Pair, Node>, mut failing: Vec<Pair>) -> OrdSet<Pair> {
    let mut failed = OrdSet::new();
    while let Some(pair) = failing.pop() {
        let Some(node) = nodes.remove(&pair) else { continue };
        failed.insert(pair);

        for dependent in node.dependents {
            match nodes.get_mut(&dependent) {
                Some(Node { spare_count: 0, .. }) => failing.push(dependent),
                Some(node) => node.spare_count -= 1,
                None => {}
            }
        }
    }

    failed
}

#[derive(Clone, Copy)]
struct Visit {
    pair: Pair,
    /// The declared types of the innermost field, or the root types outside any field. `pair` is either equal to these
    /// types or nested inside them.
    declared: Pair,
    /// The innermost field, as an index into [`Report::trail`].
    field: Option<usize>,
    /// Whether the path passes through a branch of one of the reader's unions.
    is_in_branch: bool,
}

struct Report<'a> {
    rules: Rules<'a>,
    direction: Direction,
    failed: OrdSet<Pair>,
    /// The name of each visited field, and the index of the field that contains it.
    trail: Vec<(&'a str, Option<usize>)>,
    found: Vec<Incompatibility>,
}

impl Report<'_> {
    /// Reports the pair's own violations, and returns its failed dependencies.
    fn visit(&mut self, visit: Visit, budget: &mut Budget) -> Result<Vec<Visit>, TooComplex> {
        let Visit { pair, declared, field, is_in_branch } = visit;
        let mut conditions = self.rules.conditions(pair, budget)?;
        budget.spend(conditions.dependencies.len())?;

        for violation in conditions.violations.into_iter().take(MAX_INCOMPATIBILITIES - self.found.len()) {
            let finding = Finding { violation, pair, declared, path: self.path(field), is_in_branch };
            self.found.push(explain(&self.rules, self.direction, finding));
        }

        if conditions.is_choice {
            // Report only the closest branch. Every candidate branch failed, but fixing one is enough.
            conditions.dependencies.truncate(1);
        }

        let mut next = Vec::new();
        for dependency in conditions.dependencies.iter().filter(|it| self.failed.contains(&it.pair)) {
            let mut inner =
                Visit { pair: dependency.pair, is_in_branch: is_in_branch || conditions.is_choice, ..visit };
            if let Some(name) = dependency.field {
                inner.declared = dependency.pair;
                inner.field = Some(self.trail.len());
                self.trail.push((name, field));
            }

            next.push(inner);
        }

        Ok(next)
    }

    fn path(&self, field: Option<usize>) -> String {
        let mut fields = std::iter::successors(field, |at| self.trail[*at].1).map(|at| excerpt(self.trail[at].0));
        let mut segments: Vec<_> = fields.by_ref().take(MAX_PATH_FIELDS).collect();
        segments.extend(fields.next().map(|_| "(...)".to_owned()));

        let (new, _) = self.direction.orient(self.rules.reader, self.rules.writer);
        let root = &new[new.root];
        segments.push(root.named.as_ref().map_or_else(|| root.label(), |named| excerpt(&named.name.simple)));
        segments.reverse();
        segments.join(".")
    }
}
