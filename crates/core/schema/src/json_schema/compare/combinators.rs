//! The rules for `allOf`, `anyOf` and `oneOf`, whether written or implied.

use std::collections::{HashMap, VecDeque};

use super::view::{Combinator, View};
use super::{Checker, Rule, TYPE_CHANGED};
use crate::TooComplex;

const COMBINATOR_CHANGED: Rule<'static> = Rule::new(
    "COMBINED_TYPE_CHANGED",
    "The reader combines its branches in a way that may reject the writer's values",
    "Keep the old combinator, or use `anyOf`",
    "Keep the old combinator",
);
const PRODUCT_EXTENDED: Rule<'static> = Rule::new(
    "PRODUCT_TYPE_EXTENDED",
    "The reader requires a value to match more schemas than the writer requires",
    "Remove the added constraints or `allOf` branches",
    "Keep all constraints and `allOf` branches of the old schema",
);
const SUM_NARROWED: Rule<'static> = Rule::new(
    "SUM_TYPE_NARROWED",
    "The reader has fewer alternatives than the writer",
    "Keep all types and branches of the old schema",
    "Remove the added types or branches",
);
const BRANCHES_CHANGED: Rule<'static> = Rule::new(
    "COMBINED_TYPE_SUBSCHEMAS_CHANGED",
    "The branch {} has no compatible branch of its own in the other schema",
    "Restore the changed branch, or change it only so that it accepts more values",
    "Restore the changed branch, or change it only so that it allows fewer values",
);

impl<'a> Checker<'a> {
    /// Checks a pair of which at least one is a combinator.
    pub(super) fn check_combinators(&mut self, reader: View<'a>, writer: View<'a>) -> Result<(), TooComplex> {
        let read = reader.branches();
        let written = writer.branches();
        self.budget.spend(read.len() + written.len())?;

        match (read.as_slice(), written.as_slice()) {
            (&[read], &[written]) => return self.check(read, written).map(drop),
            // If both sides use the same combinator, do not unwrap a single branch. The branch lists are compared
            // below.
            _ if reader.combinator() == writer.combinator() => {}
            (&[read], _) => return self.check(read, writer).map(drop),
            (_, &[written]) => return self.check(reader, written).map(drop),
            _ => {}
        }

        let (is_compatible, rule) = match (reader.combinator(), writer.combinator()) {
            (Some(Combinator::Any | Combinator::One), None) => (self.any_reads(&read, &[writer])?, TYPE_CHANGED),
            (None, Some(Combinator::All)) => (self.any_reads(&[reader], &written)?, TYPE_CHANGED),
            (None, _) | (_, None) => (false, TYPE_CHANGED),
            (Some(Combinator::Any), Some(Combinator::All)) => {
                let is_read = self.any_reads(&read, &[writer])? || self.any_reads(&read, &written)?;
                (is_read, BRANCHES_CHANGED.about(&writer.node.summary))
            }
            (Some(to), Some(from)) if to == from || to == Combinator::Any => {
                return self.check_branches((reader, &read), (writer, &written));
            }
            (Some(_), Some(_)) => (false, COMBINATOR_CHANGED),
        };

        if !is_compatible {
            self.report(rule, Some(reader), Some(writer));
        }

        Ok(())
    }

    fn any_reads(&mut self, readers: &[View<'a>], writers: &[View<'a>]) -> Result<bool, TooComplex> {
        for &reader in readers {
            for &writer in writers {
                if self.probe(reader, writer)? {
                    return Ok(true);
                }
            }
        }
        Ok(false)
    }

    fn check_branches(
        &mut self,
        (reader, read): (View<'a>, &[View<'a>]),
        (writer, written): (View<'a>, &[View<'a>]),
    ) -> Result<(), TooComplex> {
        // If the reader is an `allOf`, each reader branch must be matched with a writer branch (its partner).
        // Otherwise, each writer branch must be matched with a reader branch.
        let is_product = reader.combinator() == Some(Combinator::All);
        let (needy, partners) = if is_product { (read, written) } else { (written, read) };
        if needy.len() > partners.len() {
            self.report(if is_product { PRODUCT_EXTENDED } else { SUM_NARROWED }, Some(reader), Some(writer));
        }

        let mut fits = |branch: usize, partner: usize| {
            let branch = needy[branch];
            let partner = partners[partner];
            if is_product { self.probe(branch, partner) } else { self.probe(partner, branch) }
        };

        let mut matching = Matching { owners: vec![None; partners.len()], next: 0 };
        let mut spare = needy.len().saturating_sub(partners.len());
        for (index, branch) in needy.iter().enumerate() {
            if matching.add(index, &mut fits)? {
                continue;
            }
            if spare == 0 {
                self.report(BRANCHES_CHANGED.about(&branch.node.summary), Some(reader), Some(writer));
                break;
            }

            spare -= 1;
        }

        Ok(())
    }
}

/// A maximum bipartite matching of branches to partners.
struct Matching {
    /// The branch that each partner is assigned to.
    owners: Vec<Option<usize>>,
    /// The partner after the last one assigned. The next search starts there, so matching takes linear time if both
    /// schemas list their branches in the same order.
    next: usize,
}

impl Matching {
    /// Finds a partner for `branch`, moving other branches to new partners if necessary. Returns whether there is one.
    fn add(
        &mut self,
        branch: usize,
        fits: &mut dyn FnMut(usize, usize) -> Result<bool, TooComplex>,
    ) -> Result<bool, TooComplex> {
        // The search is breadth-first. An entry is a branch and the partner that it would give up.
        let mut queue = VecDeque::from([(branch, None)]);
        let mut claims: HashMap<usize, (usize, Option<usize>)> = HashMap::new();
        while let Some(claim) = queue.pop_front() {
            for partner in (self.next..self.owners.len()).chain(0..self.next) {
                // Call `fits` even for a partner that is already claimed, so that every iteration is charged to the
                // budget.
                if !fits(claim.0, partner)? || claims.contains_key(&partner) {
                    continue;
                }

                claims.insert(partner, claim);
                if let Some(owner) = self.owners[partner] {
                    queue.push_back((owner, Some(partner)));
                    continue;
                }

                self.next = partner + 1;
                let mut vacant = Some(partner);
                while let Some(partner) = vacant {
                    let (claimant, previous) = claims[&partner];
                    self.owners[partner] = Some(claimant);
                    vacant = previous;
                }

                return Ok(true);
            }
        }

        Ok(false)
    }
}
