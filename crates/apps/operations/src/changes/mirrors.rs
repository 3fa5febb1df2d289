//! Deletes a mirror, promotes it without its source, or moves one of its groups.
//!
//! The facts of these plans come from a second plan, because a mirror is read through an [`Environment`].

use std::sync::Arc;

use ottla_collections::OrdSet;
use ottla_mirror::{Environment, Error, GroupMove, Promotion, Result, Status};

use crate::plan::{Approved, ChangePlan, Facts};

/// Deletes a mirror with its hidden topics.
#[derive(Debug)]
pub struct MirrorDeletion {
    status: Status,
    /// The hidden topics. Those that have been promoted stay.
    pub topics: Vec<Arc<str>>,
}

impl MirrorDeletion {
    /// Reads what the mirror `name` consists of.
    ///
    /// # Errors
    /// The mirror does not exist, or cannot be read.
    pub async fn plan(env: &dyn Environment, name: &str) -> Result<Self> {
        let status = ottla_mirror::status(env, name).await?;
        Ok(Self { status, topics: ottla_mirror::hidden_topics(env, name).await? })
    }
}

impl ChangePlan for MirrorDeletion {
    type Client = Self;
    type Error = Error;

    async fn check_facts(&self, current: &mut Self, facts: &mut Facts) -> Result<()> {
        require_same_mirror(&self.status, &current.status, facts);
        facts.require(current.topics == self.topics, || copies_have_changed(&self.status));
        Ok(())
    }
}

impl Approved<MirrorDeletion> {
    /// Deletes the mirror.
    ///
    /// # Errors
    /// See [`ottla_mirror::delete`].
    pub async fn apply(self, env: &dyn Environment) -> Result<()> {
        ottla_mirror::delete(env, &self.status.name).await
    }
}

/// Promotes the copies of a mirror with whatever they have by then.
#[derive(Debug)]
pub struct ForcedPromotion(pub Status);

impl ChangePlan for ForcedPromotion {
    type Client = Self;
    type Error = Error;

    async fn check_facts(&self, current: &mut Self, facts: &mut Facts) -> Result<()> {
        require_same_mirror(&self.0, &current.0, facts);
        Ok(())
    }
}

impl Approved<ForcedPromotion> {
    /// Promotes the mirror.
    ///
    /// # Errors
    /// See [`ottla_mirror::force_promotion`].
    pub async fn apply(self, env: &dyn Environment) -> Result<Promotion> {
        let Self(ForcedPromotion(status)) = self;
        Box::pin(ottla_mirror::force_promotion(env, &status.name)).await
    }
}

impl Approved<GroupMove> {
    /// Moves the group.
    ///
    /// # Errors
    /// See [`ottla_mirror::apply_move`].
    pub async fn apply(self, env: &dyn Environment) -> Result<()> {
        Box::pin(ottla_mirror::apply_move(env, &self)).await
    }
}

fn require_same_mirror(planned: &Status, current: &Status, facts: &mut Facts) {
    facts.require(current.phase == planned.phase, || format!("mirror {} is in another phase", planned.name));

    let copies = |status: &Status| OrdSet::from_iter(status.topics.iter().map(|topic| topic.id));
    facts.require(copies(current) == copies(planned), || copies_have_changed(planned));
}

fn copies_have_changed(status: &Status) -> String {
    format!("mirror {} has other copies", status.name)
}
