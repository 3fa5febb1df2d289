//! Merges configuration sources. In increasing precedence: defaults, file, environment, `--set`, flags.

use std::collections::BTreeMap;
use std::fmt;
use std::fs::File;
use std::path::{Path, PathBuf};
use std::sync::Arc;

use ottla_collections::OrdMap;
use ottla_config::topic::FLUSH_BEFORE_ACK;
use ottla_protocol::properties::{self, SyntaxError};

/// Where a value was set.
#[derive(Debug, Clone, PartialEq, Eq)]
pub enum Origin {
    /// A line of the configuration file.
    File(Arc<Path>, usize),
    /// An environment variable.
    Environment(String),
    /// `--set KEY=VALUE`.
    Set,
    /// A dedicated flag, such as `--port`, or a default that follows from other settings.
    Flag(&'static str),
}

impl fmt::Display for Origin {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        match self {
            Self::File(path, line) => write!(f, "{} line {line}", path.display()),
            Self::Environment(variable) => write!(f, "environment variable {variable}"),
            Self::Set => f.write_str("--set"),
            Self::Flag(flag) => f.write_str(flag),
        }
    }
}

/// A configuration value and its origin. `Debug` omits the value, which may be a secret.
#[derive(Clone, PartialEq, Eq)]
pub struct SourcedValue {
    /// The unparsed value.
    pub value: String,
    /// Where the value was set.
    pub origin: Origin,
}

impl fmt::Debug for SourcedValue {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.debug_struct("SourcedValue").field("origin", &self.origin).finish_non_exhaustive()
    }
}

/// An error reading the configuration file.
#[derive(Debug, thiserror::Error)]
#[non_exhaustive]
pub enum SourceError {
    /// The file cannot be read.
    #[error("cannot read the configuration file {}", path.display())]
    Unreadable {
        /// The file's path.
        path: PathBuf,
        /// The I/O error.
        source: std::io::Error,
    },
    /// The file is not in properties syntax.
    #[error("the configuration file {} is invalid", path.display())]
    Syntax {
        /// The file's path.
        path: PathBuf,
        /// The syntax error.
        source: SyntaxError,
    },
}

/// The merged configuration: for each key, the value from the highest-precedence source.
#[derive(Debug, Clone, Default)]
pub struct Sources {
    values: OrdMap<String, SourcedValue>,
    duplicate_warnings: Vec<String>,
    /// Problems that are errors only if a listener uses TLS.
    pub(super) tls_errors: Vec<String>,
    /// Problems that are always errors.
    pub(super) errors: Vec<String>,
    /// The `-Dname=value` options that were meant for Kafka's JVM.
    pub(super) system_properties: Secrets,
    /// The variables of Bitnami's image that name no property. `None` if the environment is not meant for that image.
    pub(super) bitnami: Option<Secrets>,
    /// See [`NodeConfig::is_temporary`](super::NodeConfig::is_temporary).
    pub(super) is_temporary: bool,
    /// See [`NodeConfig::has_implicit_controller`](super::NodeConfig::has_implicit_controller).
    pub(super) has_implicit_controller: bool,
}

/// Names and values. `Debug` omits the values.
#[derive(Clone, Default)]
pub(super) struct Secrets(pub(super) BTreeMap<String, String>);

impl fmt::Debug for Secrets {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        self.0.keys().fmt(f)
    }
}

impl Sources {
    /// Marks the node as one whose data is removed when it stops. It does not flush, unless a source says so.
    pub fn mark_temporary(&mut self) {
        self.is_temporary = true;
        if self.get(FLUSH_BEFORE_ACK).is_none() {
            self.put(FLUSH_BEFORE_ACK, "false", Origin::Flag("the default of a temporary node"));
        }
    }

    /// Marks the controller listener as one that nobody has asked for.
    pub const fn mark_implicit_controller(&mut self) {
        self.has_implicit_controller = true;
    }

    /// Loads a properties file. Call this first, because later sources override earlier ones.
    ///
    /// # Errors
    /// The file cannot be read or has a syntax error.
    pub fn file(&mut self, path: &Path) -> Result<(), SourceError> {
        let content = File::open(path).and_then(ottla_input::read_unchecked);
        let content = content.map_err(|source| SourceError::Unreadable { path: path.to_owned(), source })?;
        let entries =
            properties::parse(content).map_err(|source| SourceError::Syntax { path: path.to_owned(), source })?;

        let shared: Arc<Path> = Arc::from(path);
        for entry in entries {
            let origin = Origin::File(Arc::clone(&shared), entry.line);
            let message = format!("{} is set more than once; using the value at {origin}", entry.key);
            if self.put(&entry.key, entry.value, origin).is_some() {
                self.duplicate_warnings.push(message);
            }
        }

        Ok(())
    }

    /// Sets a value and returns the one it overrides, if any.
    pub fn put(&mut self, key: &str, value: impl Into<String>, origin: Origin) -> Option<SourcedValue> {
        self.values.insert(key.to_owned(), SourcedValue { value: value.into(), origin })
    }

    /// Removes a key and returns its value.
    pub fn take(&mut self, key: &str) -> Option<SourcedValue> {
        self.values.remove(key)
    }

    /// Returns the value of a key and its origin.
    #[must_use]
    pub fn get(&self, key: &str) -> Option<&SourcedValue> {
        self.values.get(key)
    }

    /// Iterates over all values in key order.
    pub fn iter(&self) -> impl Iterator<Item = (&str, &SourcedValue)> {
        self.values.iter().map(|(key, entry)| (key.as_str(), entry))
    }

    /// Returns a warning for each entry in the file that repeats an earlier key.
    #[must_use]
    pub fn duplicate_warnings(&self) -> &[String] {
        &self.duplicate_warnings
    }
}

/// Returns the known key closest to a mistyped one, if any is close enough.
#[must_use]
pub fn nearest<'k>(typed: &str, known: impl IntoIterator<Item = &'k str>) -> Option<&'k str> {
    let allowed = (typed.len() / 4).clamp(1, 4);
    let scored = known.into_iter().map(|key| (strsim::osa_distance(typed, key), key));
    scored.min().filter(|(edits, _)| *edits <= allowed).map(|(_, key)| key)
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn later_sources_override_and_record_their_origin() {
        let dir = tempfile::tempdir().unwrap();
        let path = dir.path().join("server.properties");
        std::fs::write(&path, "node.id=1\n# c\nlog.dirs=/a\nnode.id=2\nlog.retention.ms=5\n").unwrap();
        let mut sources = Sources::default();
        sources.file(&path).unwrap();
        sources.environment([
            ("OTTLA_LOG_RETENTION_MS".to_owned(), "6".to_owned()),
            ("OTTLA_LOG".to_owned(), "debug".to_owned()),
            ("PATH".to_owned(), "/bin".to_owned()),
        ]);
        sources.put("log.dirs", "/b", Origin::Flag("--data"));

        let shown: Vec<String> = sources.iter().map(|(k, g)| format!("{k}={} ({})", g.value, g.origin)).collect();
        let at = path.display();
        assert_eq!(
            shown,
            [
                "log.dirs=/b (--data)".to_owned(),
                "log.retention.ms=6 (environment variable OTTLA_LOG_RETENTION_MS)".to_owned(),
                format!("node.id=2 ({at} line 4)"),
            ]
        );
        assert_eq!(
            sources.duplicate_warnings(),
            [format!("node.id is set more than once; using the value at {at} line 4")]
        );
    }

    #[test]
    fn file_may_be_utf16() {
        let file = tempfile::NamedTempFile::new().unwrap();
        let utf16 = "\u{feff}log.retention.ms=-1\r\n".encode_utf16().flat_map(u16::to_le_bytes);
        std::fs::write(&file, Vec::from_iter(utf16)).unwrap();

        let mut sources = Sources::default();
        sources.file(file.path()).unwrap();
        assert_eq!(sources.get("log.retention.ms").unwrap().value, "-1");
    }

    #[test]
    fn nearest_suggests_a_key_for_a_typo() {
        let known = ["log.retention.ms", "log.retention.bytes", "node.id", "listeners"];
        assert_eq!(nearest("log.retension.ms", known), Some("log.retention.ms"));
        assert_eq!(nearest("listener", known), Some("listeners"));
        assert_eq!(nearest("nodeid", known), Some("node.id"));
        assert_eq!(nearest("zookeeper.connect", known), None);
    }
}
