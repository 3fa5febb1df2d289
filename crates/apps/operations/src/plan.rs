//! The one way in which the commands and the console change a cluster (ADR 0051).
//!
//! A plan is a value that says exactly what to do, and records the facts from which that was derived. The calls that
//! carry it out are methods of [`Approved`], and act on nothing but the plan.

use std::ops::Deref;

/// A plan that a user can review, and that may be out of date by the time they confirm it.
pub trait ChangePlan: Send + Sync {
    /// What reads the facts.
    type Client: Send;
    /// Why they cannot be read.
    type Error;

    /// Reads the facts again, and reports to `facts` whether each still holds.
    ///
    /// What changes in normal operation, such as the end of a log, must not be a fact. A plan fixes such a value
    /// instead, and so applies to a busy cluster too.
    fn check_facts(
        &self,
        client: &mut Self::Client,
        facts: &mut Facts,
    ) -> impl Future<Output = Result<(), Self::Error>> + Send;
}

/// Notes the first fact of a plan that no longer holds.
#[derive(Debug)]
pub struct Facts(Option<OutOfDate>);

/// The cluster is no longer as a plan has assumed. Nothing was changed.
#[derive(Debug, Clone, PartialEq, Eq, thiserror::Error)]
#[error("the preview is out of date, because {0}; nothing was changed")]
pub struct OutOfDate(pub String);

/// A plan that may be carried out.
#[derive(Debug)]
#[must_use]
pub struct Approved<P>(pub(crate) P);

impl Facts {
    /// `change` says what has happened unless the fact `holds`, as in "topic orders has been deleted".
    pub(crate) fn require(&mut self, holds: bool, change: impl FnOnce() -> String) {
        if !holds {
            self.0.get_or_insert_with(|| OutOfDate(change()));
        }
    }
}

impl<P> Approved<P> {
    /// Approves a plan that has waited for a user.
    ///
    /// # Errors
    /// Fails if one of its facts no longer holds, or cannot be read.
    pub async fn after_review<E>(plan: P, client: &mut P::Client) -> Result<Self, E>
    where
        P: ChangePlan,
        P::Error: Into<E>,
        E: From<OutOfDate>,
    {
        let mut facts = Facts(None);
        let read = Box::pin(plan.check_facts(client, &mut facts)).await;

        // A change comes first, because it can be why a later fact is unreadable.
        if let Some(change) = facts.0 {
            return Err(change.into());
        }
        read.map_err(Into::into)?;
        Ok(Self(plan))
    }

    /// Approves a plan that has just been made, and that nobody reviews, as with `--yes`.
    ///
    /// Its facts are not read again. Brokers learn of a change at different times, so a second reading could fail a
    /// script merely because of that script's previous command.
    pub const fn without_review(plan: P) -> Self {
        Self(plan)
    }
}

impl<P> Deref for Approved<P> {
    type Target = P;

    fn deref(&self) -> &P {
        &self.0
    }
}
