//! Checks that a restored cluster issues no leader epoch or producer id that a client may remember
//! (`reused-identifier`).

use super::{Anomaly, Checked, Disaster};

impl Disaster {
    /// Notes what the ancestors of a restored cluster have issued, and those of its other relatives that have a backup.
    /// Nothing in the store tells of the remaining ones.
    pub(super) fn note_taken_identifiers(&mut self, at: usize) {
        for other in 0..at {
            let is_ancestor = self.ancestry(at).any(|ancestor| ancestor == other);
            let is_relative = self.ancestry(other).last() == self.ancestry(at).last();
            if is_ancestor || (is_relative && self.clusters[other].has_backup) {
                let issued = self.clusters[other].issued.clone();
                self.clusters[at].taken.extend(issued.into_iter().map(|identifier| (identifier, other)));
            }
        }
    }

    pub(super) fn check_identifiers(&self, at: usize) -> Checked {
        let cluster = &self.clusters[at];
        for identifier in &cluster.issued {
            // A source that is still running keeps issuing identifiers.
            let source = cluster.source.filter(|source| self.clusters[*source].issued.contains(identifier));
            if let Some(other) = cluster.taken.get(identifier).copied().or(source) {
                let detail = format!("it has issued {identifier:?}, and so has cluster {other}");
                return Err(self.locate(at, Anomaly { name: "reused-identifier", detail }));
            }
        }

        Ok(())
    }
}
