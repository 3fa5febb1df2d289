//! `ottla profile`: named connection settings.

use std::collections::BTreeMap;

use clap::{Args, Subcommand};
use ottla_operations::shell::{Command, Options};
use serde::Serialize;

use crate::connection::{BOOTSTRAP_SERVERS, BOOTSTRAP_VARIABLE, ConnectionArgs, masked};
use crate::context::Context;
use crate::error::Result;
use crate::help::examples;
use crate::output::{Cell, Report, Table};
use crate::profile_store::Profiles;
use crate::properties::Properties;

#[derive(Debug, Args)]
pub(crate) struct ProfileArgs {
    #[command(subcommand)]
    verb: Verb,
}

#[derive(Debug, Subcommand)]
enum Verb {
    /// List the profiles.
    #[command(after_help = examples(&["ottla profile list"]))]
    List,
    /// Create or change a profile, from the values of -b, --registry, -X and --config.
    #[command(after_help = examples(&["ottla profile set staging -b kafka-1.example:9092 -X client.id=ann"]))]
    Set {
        /// The name of the profile.
        name: String,
        /// Remove a property; may be repeated.
        #[arg(long, value_name = "KEY")]
        unset: Vec<String>,
    },
    /// Show the properties of a profile.
    #[command(after_help = examples(&["ottla profile set local -b localhost:9092", "ottla profile describe local"]))]
    Describe {
        /// The name of the profile.
        name: String,
    },
    /// Choose the profile for commands that name no cluster.
    #[command(after_help = examples(&[
        "ottla profile set local -b localhost:9092",
        "ottla profile use local",
        "ottla profile use --none",
    ]))]
    Use {
        /// The name of the profile.
        #[arg(required_unless_present = "none")]
        name: Option<String>,
        /// Use no profile.
        #[arg(long, conflicts_with = "name")]
        none: bool,
    },
    /// Delete a profile.
    #[command(after_help = examples(&["ottla profile set old -b old.example:9092", "ottla profile delete old"]))]
    Delete {
        /// The name of the profile.
        name: String,
    },
}

#[derive(Debug, Serialize)]
struct Profile {
    name: String,
    is_current: bool,
    path: String,
    /// Secrets are masked.
    properties: BTreeMap<String, String>,
}

pub(crate) fn run(args: ProfileArgs, cx: &Context) -> Result<()> {
    let profiles = Profiles::locate()?;
    let report = match args.verb {
        Verb::List => list(&profiles)?,
        Verb::Describe { name } => describe(&load(&profiles, &name)?),
        Verb::Set { name, unset } => {
            set(&profiles, &name, cx.connection_args(), &unset)?;
            let profile = load(&profiles, &name)?;
            let flag = Options::default().option("--profile", &name);
            let advice = format!(" Pass {flag}, or make it the default: `{}`.", Command::new("profile use").arg(&name));
            let advice = if profile.is_current { "" } else { &advice };
            Report::new("Profile", [&profile]).text(format!("Saved profile \"{name}\".{advice}"))
        }
        Verb::Use { name: Some(name), .. } => {
            let profile = Profile { is_current: true, ..load(&profiles, &name)? };
            profiles.set_current(Some(&name))?;

            if std::env::var_os(BOOTSTRAP_VARIABLE).is_some_and(|servers| !servers.is_empty()) {
                cx.warn("OTTLA_BOOTSTRAP is set, and takes precedence over the current profile");
            }
            Report::new("Profile", [profile]).text(format!("Using profile \"{name}\"."))
        }
        Verb::Use { name: None, .. } => {
            profiles.set_current(None)?;
            Report::new("Profile", None::<Profile>).text("Using no profile.")
        }
        Verb::Delete { name } => {
            profiles.delete(&name)?;
            Report::new("Profile", None::<Profile>).text(format!("Deleted profile \"{name}\"."))
        }
    };
    cx.print(&report)
}

/// Saves client properties as the profile `name`, and replaces any profile of that name. Only the user can read the
/// file. Returns whether it is the current profile. It becomes that only if no profile was current before.
///
/// # Errors
/// The name is invalid, or the profile's directory cannot be read or written.
pub fn save(name: &str, properties: &[(String, String)]) -> Result<bool, String> {
    let save = || -> Result<bool> {
        let profiles = Profiles::locate()?;
        profiles.write(name, &properties.iter().cloned().collect())?;

        let current = profiles.current()?;
        if current.is_none() {
            profiles.set_current(Some(name))?;
        }
        Ok(current.is_none_or(|current| current == name))
    };
    save().map_err(|error| error.to_string())
}

/// Returns the properties of the profile `name`, including secrets, or `None` if there is no such profile.
///
/// # Errors
/// The name is invalid, or the profile cannot be read.
pub fn read(name: &str) -> Result<Option<Vec<(String, String)>>, String> {
    let read = || -> Result<Option<Properties>> {
        let profiles = Profiles::locate()?;
        profiles.path(name)?.exists().then(|| profiles.read(name)).transpose()
    };
    read().map_err(|error| error.to_string())
}

fn load(profiles: &Profiles, name: &str) -> Result<Profile> {
    let properties = profiles.read(name)?.iter().map(|(key, value)| (key.clone(), masked(key, value))).collect();
    let is_current = profiles.current()?.as_deref() == Some(name);
    let path = profiles.path(name)?.display().to_string();
    Ok(Profile { name: name.to_owned(), is_current, path, properties })
}

fn list(profiles: &Profiles) -> Result<Report> {
    let all = profiles.names()?.iter().map(|name| load(profiles, name)).collect::<Result<Vec<_>>>()?;
    let row = |profile: &Profile| {
        let current = if profile.is_current { Cell::from("yes").good() } else { "no".into() };
        [(&profile.name).into(), profile.properties.get(BOOTSTRAP_SERVERS).into(), current]
    };
    Ok(Report::new("Profile", &all)
        .table(Table::new(["NAME", "BOOTSTRAP", "CURRENT"], all.iter().map(row)))
        .if_empty("No profiles. Create one with `ottla profile set NAME -b HOST:PORT`."))
}

fn describe(profile: &Profile) -> Report {
    let rows = profile.properties.iter().map(|(key, value)| [key.into(), value.into()]);
    Report::new("Profile", [profile])
        .fields([("Profile", (&profile.name).into()), ("File", (&profile.path).into())])
        .table(Table::new(["PROPERTY", "VALUE"], rows))
}

fn set(profiles: &Profiles, name: &str, changes: &ConnectionArgs, unset: &[String]) -> Result<()> {
    let exists = profiles.names()?.iter().any(|existing| existing == name);
    let mut properties = if exists { profiles.read(name)? } else { Properties::new() };
    properties.retain(|(key, _)| !unset.contains(key));

    let changed = changes.change_profile(name, properties)?;
    profiles.write(name, &changed.into_iter().map(with_absolute_path).collect())
}

/// Makes the path of an existing key or certificate file absolute, so that the profile works from any directory.
fn with_absolute_path((key, value): (String, String)) -> (String, String) {
    let path = key.ends_with(".location").then(|| std::path::absolute(&value).ok()).flatten();
    let absolute = path.filter(|path| path.exists()).and_then(|path| path.into_os_string().into_string().ok());
    (key, absolute.unwrap_or(value))
}
