//! Deletes a subject or one of its versions.

use std::fmt;

use serde::de::IgnoredAny;

use super::{Error, ErrorKind, Registry, Result, SubjectVersion, Version, escape, if_found};
use crate::plan::{Approved, ChangePlan, Facts};
use crate::text::plural;

/// A planned deletion. `Display` names what it deletes, as in "2 versions of orders-value".
#[derive(Debug, Clone)]
pub struct Deletion {
    /// The versions to delete, of which there is at least one.
    pub versions: Vec<i32>,
    name: SubjectVersion,
    has_live_versions: bool,
    is_permanent: bool,
}

impl Deletion {
    /// Plans to delete a version, or all versions if `name` has none. A permanent deletion includes the soft-deleted
    /// versions, and removes the ids that no other version uses.
    ///
    /// # Errors
    /// [`ErrorKind::NotFound`] if there is nothing to delete.
    pub async fn plan(registry: &mut Registry, name: SubjectVersion, is_permanent: bool) -> Result<Self> {
        let SubjectVersion { subject, version } = &name;
        let live = if_found(registry.versions(subject).await)?.unwrap_or_default();
        let mut versions = live.clone();
        if is_permanent {
            let all = registry.get::<Vec<i32>>(&format!("/subjects/{}/versions?deleted=true", escape(subject))).await;
            versions = if_found(all)?.unwrap_or_default();
        }

        versions.retain(|number| match version {
            None => true,
            Some(Version::Latest) => live.last() == Some(number),
            Some(Version::Number(selected)) => selected == number,
        });

        if versions.is_empty() {
            let missing = version.map_or_else(|| "versions".to_owned(), |version| format!("version {version}"));
            return Err(Error::new(ErrorKind::NotFound, format!("subject \"{subject}\" has no {missing}")));
        }

        let has_live_versions = versions.iter().any(|number| live.contains(number));
        Ok(Self { versions, name, has_live_versions, is_permanent })
    }

    /// Deletes the versions.
    pub(crate) async fn execute(&self, registry: &mut Registry) -> Result<()> {
        // Send the version number, because `latest` may mean another version by the time of the request.
        let version = self.name.version.and(self.versions.first()).map(|number| format!("/versions/{number}"));
        let path = format!("/subjects/{}{}", escape(&self.name.subject), version.unwrap_or_default());

        // Soft-delete the live versions first, because the registry permanently deletes only soft-deleted versions.
        if self.has_live_versions {
            registry
                .delete::<IgnoredAny>(&path)
                .await
                .map_err(|error| error.context(format!("cannot delete {self}")))?;
        }

        if self.is_permanent {
            let deleted = registry.delete::<IgnoredAny>(&format!("{path}?permanent=true")).await;
            deleted
                .map_err(|error| error.context(format!("soft-deleted {self}, but the permanent deletion failed")))?;
        }

        Ok(())
    }
}

impl ChangePlan for Deletion {
    type Client = Registry;
    type Error = Error;

    async fn check_facts(&self, registry: &mut Registry, facts: &mut Facts) -> Result<()> {
        let current = if_found(Self::plan(registry, self.name.clone(), self.is_permanent).await)?;
        let is_same = current.is_some_and(|current| {
            current.versions == self.versions && current.has_live_versions == self.has_live_versions
        });
        facts.require(is_same, || format!("the versions of subject {} have changed", self.name.subject));
        Ok(())
    }
}

impl Approved<Deletion> {
    /// Deletes the versions.
    pub async fn apply(&self, registry: &mut Registry) -> Result<()> {
        self.execute(registry).await
    }
}

impl fmt::Display for Deletion {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        write!(f, "{} of {}", plural(self.versions.len(), "version"), self.name.subject)
    }
}
