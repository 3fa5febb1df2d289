//! Lists subjects, versions and modes completely, although registries cut their lists short without a sign.

use ottla_collections::OrdSet;
use serde::Deserialize;
use serde::de::IgnoredAny;

use super::{ErrorKind, Registry, Result, escape, if_found};

/// Selects the subjects of all contexts. A registry without contexts takes it for a prefix.
const ALL_CONTEXTS: &str = "&subjectPrefix=%3A*%3A";
/// Apicurio removes other kinds of artifacts from a page after it has cut it, so a small page can be empty.
const PAGE_SUBJECTS: usize = 100_000;
/// Apicurio lists only this many of a subject's versions, whatever the paging.
const MAX_LISTED_VERSIONS: usize = 500;

/// The version numbers of a subject.
#[derive(Debug, Default)]
pub(super) struct Versions {
    pub(super) all: Vec<i32>,
    pub(super) live: Vec<i32>,
}

/// Lists all subjects, including soft-deleted ones.
pub(super) async fn subjects(registry: &mut Registry) -> Result<Vec<String>> {
    let mut subjects = read_pages(registry, "").await?;
    subjects.extend(read_pages(registry, ALL_CONTEXTS).await?);
    Ok(subjects.into_iter().collect())
}

/// Ends at a page that adds nothing, because a registry may apply a lower limit, or ignore both parameters.
async fn read_pages(registry: &mut Registry, filter: &str) -> Result<OrdSet<String>> {
    let mut subjects = OrdSet::new();
    loop {
        let offset = subjects.len();
        let path = format!("/subjects?deleted=true&offset={offset}&limit={PAGE_SUBJECTS}{filter}");
        subjects.extend(registry.get::<Vec<String>>(&path).await?);

        if subjects.len() == offset {
            return Ok(subjects);
        }
    }
}

/// Lists a subject's versions. If the registry leaves the newest ones out, looks for each of them.
pub(super) async fn versions(registry: &mut Registry, subject: &str) -> Result<Versions> {
    #[derive(Deserialize)]
    struct Latest {
        version: i32,
    }

    let path = format!("/subjects/{}/versions", escape(subject));
    let Some(all) = if_found(registry.get(&format!("{path}?deleted=true")).await)? else {
        return Ok(Versions::default());
    };
    let mut versions = Versions { all, live: if_found(registry.get(&path).await)?.unwrap_or_default() };

    let last_listed = versions.all.iter().copied().max().unwrap_or(0);
    let latest = if_found(registry.get::<Latest>(&format!("{path}/latest")).await)?.map_or(0, |it| it.version);
    if latest <= last_listed && versions.all.len() < MAX_LISTED_VERSIONS {
        return Ok(versions);
    }

    // Permanent deletions leave gaps below the latest version, and soft-deleted versions can follow it.
    for number in last_listed.saturating_add(1)..i32::MAX {
        if exists(registry, &format!("{path}/{number}")).await? {
            versions.all.push(number);
            versions.live.push(number);
        } else if exists(registry, &format!("{path}/{number}?deleted=true")).await? {
            versions.all.push(number);
        } else if number > latest {
            break;
        }
    }
    Ok(versions)
}

async fn exists(registry: &mut Registry, path: &str) -> Result<bool> {
    Ok(if_found(registry.get::<IgnoredAny>(path).await)?.is_some())
}

/// Returns the mode that each of the `subjects` has of its own, in the same order.
///
/// Apicurio and Karapace report the global mode for a subject that has none. So if all subjects have a mode, only
/// those that differ from the global one count.
pub(super) async fn own_modes(registry: &mut Registry, subjects: &[String]) -> Result<Vec<Option<String>>> {
    let mut modes = Vec::new();
    for subject in subjects {
        modes.push(mode(registry, subject).await?);
    }

    if modes.iter().all(Option::is_some) {
        let global = match read_mode(registry, "/mode").await {
            Err(error) if error.kind == ErrorKind::NotAuthorized => None,
            other => other?,
        };
        for mode in modes.iter_mut().filter(|mode| **mode == global) {
            *mode = None;
        }
    }
    Ok(modes)
}

/// Returns the mode that the registry reports for a subject.
pub(super) async fn mode(registry: &mut Registry, subject: &str) -> Result<Option<String>> {
    read_mode(registry, &format!("/mode/{}", escape(subject))).await
}

async fn read_mode(registry: &mut Registry, path: &str) -> Result<Option<String>> {
    match registry.get::<serde_json::Value>(path).await {
        Ok(response) => Ok(response["mode"].as_str().map(str::to_owned)),
        // Some registries have no modes.
        Err(error) if matches!(error.kind, ErrorKind::NotFound | ErrorKind::UnexpectedResponse) => Ok(None),
        Err(error) => Err(error),
    }
}
