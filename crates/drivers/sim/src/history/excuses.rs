//! Keeps the circumstances from the checkers, so that none can use an excuse without counting it.

use super::circumstances::Circumstances;
use super::exemptions::{Excuse, Exemptions};

/// The circumstances of a simulation, and how often they have excused an operation.
#[derive(Debug, Clone, PartialEq, Eq, Default)]
pub struct Excuses {
    circumstances: Circumstances,
    exemptions: Exemptions,
}

impl Excuses {
    /// Returns the circumstances, so that the simulation can record them. A checker has no mutable history.
    pub const fn record(&mut self) -> &mut Circumstances {
        &mut self.circumstances
    }

    /// Returns what the checks have exempted so far.
    #[must_use]
    pub const fn exemptions(&self) -> &Exemptions {
        &self.exemptions
    }

    pub(super) fn exempts(
        &self,
        check: &'static str,
        excuse: Excuse,
        applies: impl FnOnce(&Circumstances) -> bool,
    ) -> bool {
        self.exemptions.exempts(check, excuse, applies(&self.circumstances))
    }
}

impl From<Circumstances> for Excuses {
    fn from(circumstances: Circumstances) -> Self {
        Self { circumstances, exemptions: Exemptions::default() }
    }
}
