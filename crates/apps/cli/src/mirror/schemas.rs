//! Copies the source's schemas into the destination's registry.

use ottla_operations::registry::{Import, ImportPlan, Registry, Unresolved, UsedSchemas};

use crate::context::Context;
use crate::endpoints::{Endpoints, RegistryArgs};
use crate::error::Result;

pub(super) struct Schemas {
    import: Import,
    args: RegistryArgs,
}

impl Schemas {
    pub(super) fn new(source: Registry, args: RegistryArgs) -> Self {
        Self { import: Import::new(source), args }
    }

    /// Compares the registries.
    pub(super) async fn plan(&mut self, cx: &Context) -> Result<ImportPlan> {
        let mut destination = self.connect(cx).await?;
        Ok(self.import.plan(&mut destination).await?)
    }

    /// Compares the registries, and returns the `used` schemas that no copy would give the destination.
    pub(super) async fn verify(&mut self, used: &UsedSchemas, cx: &Context) -> Result<(ImportPlan, Vec<Unresolved>)> {
        let mut destination = self.connect(cx).await?;
        let plan = self.import.plan(&mut destination).await?;
        let unresolved = self.import.find_unresolved(&mut destination, &plan, used).await?;
        Ok((plan, unresolved))
    }

    /// Keeps the destination from issuing the ids of the last plan, or those that follow them. Each copy does so too.
    pub(super) async fn skip_ids(&self, cx: &Context) -> Result<()> {
        Ok(self.import.skip_ids(&mut self.connect(cx).await?).await?)
    }

    /// Copies what the destination lacks, and returns what that was.
    pub(super) async fn copy(&mut self, cx: &Context) -> Result<ImportPlan> {
        let mut destination = self.connect(cx).await?;
        let plan = self.import.plan(&mut destination).await?;
        self.import.apply(&mut destination, &plan).await?;
        Ok(plan)
    }

    /// Chooses a server of the destination's registry. Each copy does so again, because a mirror outlives brokers.
    async fn connect(&self, cx: &Context) -> Result<Registry> {
        Endpoints::of_cluster(cx).await?.add_registry(self.args, cx).await
    }
}
