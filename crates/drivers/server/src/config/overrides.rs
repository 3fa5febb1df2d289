//! The dynamic overrides of a node's TLS, SASL and connection limit properties (KIP-226).
//!
//! A node needs them before it can read the metadata log, because the certificate in `server.properties` may have
//! expired since it was replaced. So the node keeps a copy of the last overrides in a file. The file is only a cache.

use std::fs::{self, File};
use std::io::{self, ErrorKind, Write as _};
use std::os::unix::fs::OpenOptionsExt as _;
use std::path::{Path, PathBuf};

use ottla_engine::config::{ConfigError, ConfigMap, DYNAMIC_SECURITY, NodeConfig, is_connection_property};

use super::providers;
use crate::config::security_error::SecurityError;

/// Returns the configuration with `overrides` applied, after it has resolved their placeholders with blocking I/O.
///
/// # Errors
/// An override is invalid.
pub(crate) fn apply(config: &NodeConfig, overrides: &ConfigMap) -> Result<NodeConfig, SecurityError> {
    if overrides.is_empty() {
        return Ok(config.clone());
    }

    let failed = |ConfigError { key, message }| SecurityError { what: "the node".to_owned(), key, message };
    let mut resolved = overrides.clone();
    for (key, value) in resolved.iter_mut().filter(|(key, _)| is_connection_property(key)) {
        *value = providers::resolve(key, value, &config.properties).map_err(failed)?;
    }

    config
        .with_connection_overrides(&resolved)
        .map_err(|mut it| redact(failed(it.swap_remove(0)), overrides, &resolved))
}

/// Removes what the placeholders in `overrides` stand for from an error.
pub(crate) fn redact(error: SecurityError, overrides: &ConfigMap, resolved: &ConfigMap) -> SecurityError {
    SecurityError { message: providers::redact(&error.key, &error.message, overrides, resolved), ..error }
}

/// Returns the configuration with the overrides that the node had in its last run.
///
/// # Errors
/// One of them is not usable anymore.
pub fn with_saved_overrides(config: &NodeConfig) -> Result<NodeConfig, SecurityError> {
    apply(config, &saved(config)).map_err(with_remedy)
}

/// Extends an error that an override has caused with the way to start the node anyway.
pub(crate) fn with_remedy(error: SecurityError) -> SecurityError {
    let remedy = format!("This node has dynamic configs; to start without them, set {DYNAMIC_SECURITY}=false");
    SecurityError { message: format!("{}. {remedy}", error.message), ..error }
}

pub(crate) fn saved(config: &NodeConfig) -> ConfigMap {
    let path = path(config);
    match fs::read(&path).and_then(|bytes| Ok(serde_json::from_slice::<ConfigMap>(&bytes)?)) {
        // A listener may have been removed since.
        Ok(overrides) if config.security.is_dynamic => {
            overrides.into_iter().filter(|(name, _)| config.check_listener_prefix(name).is_ok()).collect()
        }
        // The log directory may not exist yet. If it is unusable, that is reported when it is opened.
        Err(error) if !matches!(error.kind(), ErrorKind::NotFound | ErrorKind::NotADirectory) => {
            tracing::warn!(path = %path.display(), "Cannot read the cached dynamic configs; starting without them");
            ConfigMap::new()
        }
        Ok(_) | Err(_) => ConfigMap::new(),
    }
}

/// Replaces the file atomically, unless it has this content already. The log directories must already be locked.
pub(crate) fn save(config: &NodeConfig, overrides: &ConfigMap) -> io::Result<()> {
    let path = path(config);
    if overrides.is_empty() {
        return if path.exists() { fs::remove_file(path) } else { Ok(()) };
    }

    let content = serde_json::to_vec(overrides)?;
    if fs::read(&path).is_ok_and(|saved| saved == content) {
        return Ok(());
    }

    let temporary = path.with_extension("tmp");
    let mut file = File::options().write(true).create(true).truncate(true).mode(0o600).open(&temporary)?;
    file.write_all(&content)?;
    file.sync_all()?;
    fs::rename(temporary, path)?;
    File::open(&config.metadata_log_dir)?.sync_all()
}

fn path(config: &NodeConfig) -> PathBuf {
    Path::new(&config.metadata_log_dir).join("ottla.overrides")
}
