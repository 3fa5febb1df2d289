//! Registers a planned version of a subject.

use serde::de::IgnoredAny;

use super::error::{Error, Result};
use super::subject::own_level;
use crate::failure::Failure;
use crate::registry::{Definition, Normalize, Registry, escape};

pub(super) struct Registration {
    pub(super) subject: String,
    pub(super) definition: Definition,
    /// The number that the version must get, because later steps reference it.
    pub(super) required_version: Option<i32>,
    /// Whether the subject's compatibility level has to be suspended for it.
    pub(super) is_breaking: bool,
}

impl Registration {
    /// Returns the schema's id.
    pub(super) async fn execute(&self, registry: &mut Registry) -> Result<i32> {
        let id =
            if self.is_breaking { self.register_unchecked(registry).await? } else { self.register(registry).await? };

        if let Some(required) = self.required_version {
            let registered = registry.look_up(&self.subject, &self.definition, Normalize::AsConfigured).await?;
            if registered.version != Some(required) {
                let message = format!("it has not become version {required}, so the planned references would be wrong");
                return Err(Error::new(Failure::Conflict, message));
            }
        }
        Ok(id)
    }

    async fn register(&self, registry: &mut Registry) -> Result<i32> {
        Ok(registry.register(&self.subject, &self.definition, Normalize::AsConfigured).await?)
    }

    async fn register_unchecked(&self, registry: &mut Registry) -> Result<i32> {
        let subject = &self.subject;
        let level = own_level(registry, subject).await?;
        registry.set_compatibility(Some(subject), "none").await?;

        let result = self.register(registry).await;

        let restored = match level {
            Some(level) => registry.set_compatibility(Some(subject), &level).await,
            None => registry.delete::<IgnoredAny>(&format!("/config/{}", escape(subject))).await.map(drop),
        };
        restored.map_err(|error| {
            Error::from(error).context("its compatibility is still none").hint("reset it with `ottla schema config`")
        })?;
        result
    }
}
