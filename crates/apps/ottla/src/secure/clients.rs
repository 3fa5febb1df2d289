//! Ready-to-use client settings for the admin: two files and a profile.

use std::fs;
use std::path::{Path, PathBuf};

use ottla_operations::access::AdminFiles;
use ottla_operations::profiles::format_properties;
use ottla_operations::shell::{Command, Options};
use ottla_server::Addresses;

use super::files::{self, ADMIN_PASSWORD, AUTHORITY, JAVA_SETTINGS, LIBRDKAFKA_SETTINGS};
use super::{ADMIN_USER, properties};
use crate::urls;

const PROFILE: &str = AdminFiles::PROFILE;
const MECHANISM: &str = "SCRAM-SHA-512";
const HEADER: &str = "# Rewritten by every ottla start --secure. Contains the admin's password.\n";

/// How the admin's clients connect. It has no `Debug`, because it contains the password.
pub(crate) struct AdminAccess {
    dir: PathBuf,
    /// Client properties with Java's names.
    pub(crate) properties: Vec<(String, String)>,
    /// The security properties with librdkafka's names.
    pub(crate) librdkafka_properties: Vec<(&'static str, String)>,
    has_profile: bool,
}

impl AdminAccess {
    /// Writes the settings files, and logs their paths.
    pub(super) fn write(dir: &Path, password: &str, nodes: &[&Addresses]) -> anyhow::Result<Self> {
        let bootstrap = ottla_server::bootstrap_servers(nodes);
        let properties = java_properties(dir, password, &bootstrap, urls::registry(nodes));
        files::write(dir, JAVA_SETTINGS, &(HEADER.to_owned() + &format_properties(&properties)))?;

        let librdkafka_properties = librdkafka_properties(dir, password);
        files::write(dir, LIBRDKAFKA_SETTINGS, &librdkafka_settings(&librdkafka_properties, &bootstrap))?;
        tracing::info!(
            java = %dir.join(JAVA_SETTINGS).display(),
            librdkafka = %dir.join(LIBRDKAFKA_SETTINGS).display(),
            password_file = %dir.join(ADMIN_PASSWORD).display(),
            ca = %dir.join(AUTHORITY).display(),
            "Clients need TLS and a login; these files have the settings of the user {ADMIN_USER}"
        );

        Ok(Self { dir: dir.to_owned(), properties, librdkafka_properties, has_profile: false })
    }

    /// Saves the profile, unless it exists and trusts a different authority than `authority_pem`. A failure is only
    /// logged, because a service account often has no home directory.
    pub(super) fn save_profile(&mut self, authority_pem: &str) {
        let saved = ottla_cli::read_profile(PROFILE).and_then(|existing| match existing {
            Some(existing) if !trusts(&existing, authority_pem) => Err("it belongs to another cluster".to_owned()),
            Some(_) | None => ottla_cli::save_profile(PROFILE, &self.properties),
        });
        self.has_profile = saved.is_ok();

        match saved {
            Ok(true) => tracing::info!("Saved the profile \"{PROFILE}\", which ottla's commands use by default"),
            Ok(false) => tracing::info!("Saved the profile \"{PROFILE}\"; select it with --profile {PROFILE}"),
            Err(why) => tracing::info!(
                "Did not save the profile \"{PROFILE}\": {why}. To create a profile, run: {}",
                Command::new("profile set").arg("NAME").option("--config", self.dir.join(JAVA_SETTINGS).display())
            ),
        }
    }

    /// Returns the flag with which Ottla's commands connect as the admin.
    pub(crate) fn flag(&self) -> Options {
        self.flag_with("--config")
    }

    /// Like [`Self::flag`], for `ottla restore`.
    pub(crate) fn restore_flag(&self) -> Options {
        self.flag_with("--command-config")
    }

    fn flag_with(&self, file_flag: &str) -> Options {
        if self.has_profile {
            return Options::default().option("--profile", PROFILE);
        }
        Options::default().option(file_flag, self.dir.join(JAVA_SETTINGS).display())
    }

    /// Returns the banner's rows about the files.
    pub(crate) fn rows(&self) -> [(&'static str, String); 3] {
        let path = |name| self.dir.join(name).display().to_string();
        [
            ("Login", format!("{ADMIN_USER}, with the password in {}", path(ADMIN_PASSWORD))),
            ("Java", path(JAVA_SETTINGS)),
            ("kcat -F", path(LIBRDKAFKA_SETTINGS)),
        ]
    }
}

fn java_properties(dir: &Path, password: &str, bootstrap: &str, registry: Option<String>) -> Vec<(String, String)> {
    let mut found = vec![
        ("bootstrap.servers", bootstrap.to_owned()),
        ("security.protocol", "SASL_SSL".to_owned()),
        ("sasl.mechanism", MECHANISM.to_owned()),
        ("sasl.jaas.config", AdminFiles::jaas_config(password)),
    ];
    found.extend(properties::trust_store(dir));

    let mut found: Vec<_> = found.into_iter().map(|(key, value)| (key.to_owned(), value)).collect();
    if let Some(url) = registry {
        found.push(("schema.registry.url".to_owned(), url));
        found.push(("basic.auth.credentials.source".to_owned(), "SASL_INHERIT".to_owned()));
        found.extend(properties::trust_store(dir).map(|(key, value)| (format!("schema.registry.{key}"), value)));
    }

    found
}

/// Formats the settings file. Values are written verbatim, because librdkafka's file format has no escape sequences.
fn librdkafka_settings(properties: &[(&str, String)], bootstrap: &str) -> String {
    let mut text = format!("{HEADER}bootstrap.servers={bootstrap}\n");
    for (key, value) in properties {
        text.extend([*key, "=", value.as_str(), "\n"]);
    }
    text
}

fn librdkafka_properties(dir: &Path, password: &str) -> Vec<(&'static str, String)> {
    vec![
        ("security.protocol", "SASL_SSL".to_owned()),
        ("sasl.mechanism", MECHANISM.to_owned()),
        ("sasl.username", ADMIN_USER.to_owned()),
        ("sasl.password", password.to_owned()),
        ("ssl.ca.location", dir.join(AUTHORITY).display().to_string()),
    ]
}

fn trusts(profile: &[(String, String)], authority_pem: &str) -> bool {
    let is_authority = |path| fs::read_to_string(path).is_ok_and(|pem| pem == authority_pem);
    profile.iter().any(|(key, path)| key == "ssl.truststore.location" && is_authority(path))
}
