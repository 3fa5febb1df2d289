//! Registers schemas, and changes the settings of subjects.

use serde::de::IgnoredAny;
use serde_json::json;

use crate::plan::{Approved, ChangePlan, Facts};
use crate::registry::{Definition, Error, ErrorKind, Normalize, Registry, Result, escape, if_found};

/// Adds a schema to a subject, unless the subject has it.
#[derive(Debug)]
pub struct NewVersion {
    /// The subject.
    pub subject: String,
    /// The schema.
    pub schema: Definition,
    /// Whether the registry sorts it first.
    pub normalize: Normalize,
    /// The subject as it was previewed.
    pub previewed: Option<SubjectState>,
}

/// What decides whether a subject accepts a schema.
#[derive(Debug, Clone, PartialEq, Eq)]
pub struct SubjectState {
    /// The live versions. A new subject has none.
    pub versions: Vec<i32>,
    /// The compatibility level in effect, if the user may read it.
    level: Option<String>,
}

impl SubjectState {
    /// Returns `None` if the user may not read the subject, which a change of it does not require.
    ///
    /// # Errors
    /// Fails if the registry does not respond.
    pub async fn read(registry: &mut Registry, subject: &str) -> Result<Option<Self>> {
        let Some(versions) = if_permitted(if_found(registry.versions(subject).await))? else { return Ok(None) };
        let level = if_permitted(registry.compatibility(subject).await)?.flatten();
        Ok(Some(Self { versions: versions.unwrap_or_default(), level }))
    }

    fn require_same_level(&self, current: Option<&Self>, subject: &str, facts: &mut Facts) {
        let is_same = current.is_some_and(|current| current.level == self.level);
        facts.require(is_same, || format!("the compatibility level of subject {subject} has changed"));
    }
}

impl ChangePlan for NewVersion {
    type Client = Registry;
    type Error = Error;

    async fn check_facts(&self, registry: &mut Registry, facts: &mut Facts) -> Result<()> {
        let Some(previewed) = &self.previewed else { return Ok(()) };
        let subject = &self.subject;
        let current = SubjectState::read(registry, subject).await?;

        let has_same_versions = current.as_ref().is_some_and(|current| current.versions == previewed.versions);
        facts.require(has_same_versions, || format!("the versions of subject {subject} have changed"));
        previewed.require_same_level(current.as_ref(), subject, facts);
        Ok(())
    }
}

impl Approved<NewVersion> {
    /// Registers the schema, and returns its id.
    ///
    /// # Errors
    /// [`ErrorKind::Incompatible`] if the subject's compatibility level rules it out.
    pub async fn apply(&self, registry: &mut Registry) -> Result<i32> {
        registry.register(&self.subject, &self.schema, self.normalize).await
    }
}

/// Changes the settings of a subject, or the global ones.
#[derive(Debug, Default)]
pub struct SettingsEdit {
    /// `None` for the global settings.
    pub subject: Option<String>,
    /// The new compatibility level, in any case.
    pub level: Option<String>,
    /// The new mode, in any case.
    pub mode: Option<String>,
    /// Whether to enter import mode even if there are schemas.
    pub force: bool,
    /// Whether to remove the mode and the whole configuration.
    pub reset: bool,
    /// The subject as it was previewed.
    pub previewed: Option<SubjectState>,
}

impl ChangePlan for SettingsEdit {
    type Client = Registry;
    type Error = Error;

    async fn check_facts(&self, registry: &mut Registry, facts: &mut Facts) -> Result<()> {
        if let (Some(subject), Some(previewed)) = (&self.subject, &self.previewed) {
            let current = SubjectState::read(registry, subject).await?;
            previewed.require_same_level(current.as_ref(), subject, facts);
        }
        Ok(())
    }
}

impl Approved<SettingsEdit> {
    /// Changes the settings.
    ///
    /// # Errors
    /// Stops at the first that the registry rejects.
    pub async fn apply(self, registry: &mut Registry) -> Result<()> {
        // A read-only scope rejects config changes. So set the mode last when entering that mode, and first otherwise.
        let is_mode_last = self.mode.as_ref().is_some_and(|mode| mode.eq_ignore_ascii_case("readonly"));
        if !is_mode_last {
            self.change_mode(registry).await.map_err(|error| error.context("cannot change the mode"))?;
        }

        self.change_level(registry).await.map_err(|error| error.context("cannot change the level"))?;
        if is_mode_last {
            self.change_mode(registry).await.map_err(|error| error.context("cannot change the mode"))?;
        }
        Ok(())
    }

    async fn change_mode(&self, registry: &mut Registry) -> Result<()> {
        // Reset the global mode by setting it to its default, because not every registry can delete it.
        let default = (self.reset && self.subject.is_none()).then_some("readwrite");
        if let Some(mode) = self.mode.as_deref().or(default) {
            let path = format!("{}?force={}", self.path("/mode"), self.force);
            registry.put::<IgnoredAny>(&path, &json!({ "mode": mode.to_uppercase() })).await?;
        } else if self.reset {
            if_found(registry.delete::<IgnoredAny>(&self.path("/mode")).await)?;
        }
        Ok(())
    }

    async fn change_level(&self, registry: &mut Registry) -> Result<()> {
        if let Some(level) = &self.level {
            registry.set_compatibility(self.subject.as_deref(), level).await?;
        } else if self.reset {
            if_found(registry.delete::<IgnoredAny>(&self.path("/config")).await)?;
        }
        Ok(())
    }

    fn path(&self, global: &str) -> String {
        match &self.subject {
            Some(subject) => format!("{global}/{}", escape(subject)),
            None => global.to_owned(),
        }
    }
}

fn if_permitted<T>(result: Result<T>) -> Result<Option<T>> {
    match result {
        Err(error) if error.kind == ErrorKind::NotAuthorized => Ok(None),
        result => result.map(Some),
    }
}
