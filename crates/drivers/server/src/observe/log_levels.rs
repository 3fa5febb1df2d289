//! A log filter that clients can change while the node runs (KIP-412).

use std::str::FromStr;
use std::sync::Arc;

use ottla_collections::{OrdMap, OrdSet};
use ottla_engine::event::{LogLevel, Logger, Loggers};
use parking_lot::{Mutex, RwLock};
use tracing::level_filters::LevelFilter;
use tracing::subscriber::Interest;
use tracing::{Metadata, Subscriber};
use tracing_subscriber::layer::{Context, Layer};

use super::targets::{LOGGERS, REQUEST};

/// Reports each change. No level applies to it, so that a client cannot silence the audit log unnoticed.
const CHANGE_TARGET: &str = "ottla::loggers";

/// Reports that another node has stopped or resumed responding.
const PEERS_TARGET: &str = "ottla_server::peers::channel";

/// The level of each logger, as a layer that filters a `tracing` subscriber. Clones share their levels.
///
/// If the process's subscriber has this layer, clients can read and change the levels through any node in the process.
/// Otherwise, the nodes have no loggers.
///
/// ```
/// use ottla_server::observe::LogLevels;
/// use tracing_subscriber::prelude::*;
///
/// let levels: LogLevels = "warn,state.change.logger=debug".parse().unwrap();
/// tracing_subscriber::registry().with(tracing_subscriber::fmt::layer()).with(levels).init();
/// ```
#[derive(Debug, Clone)]
pub struct LogLevels(Arc<Shared>);

#[derive(Debug)]
struct Shared {
    /// The levels that are not inherited, by target. Always has an entry for `root`.
    levels: RwLock<OrdMap<String, LogLevel>>,
    /// The targets in the initial filter, which may be modules that are not in [`LOGGERS`].
    configured: Vec<String>,
    /// Held during a change, so that `tracing` does not cache the results of older levels after those of newer ones.
    changing: Mutex<()>,
}

impl LogLevels {
    /// Returns the layer of the current subscriber, if it has one.
    pub(super) fn current() -> Option<Self> {
        tracing::dispatcher::get_default(|subscriber| subscriber.downcast_ref().cloned())
    }

    /// Stops the warnings about unreachable peers, because this process is about to stop all its nodes. Does nothing if
    /// the subscriber lacks this layer, or if peers are being debugged.
    pub fn silence_peers() {
        let Some(levels) = Self::current() else { return };
        let _changing = levels.0.changing.lock();

        if matches!(levels.level(PEERS_TARGET), LogLevel::Warn | LogLevel::Info) {
            levels.0.levels.write().insert(PEERS_TARGET.to_owned(), LogLevel::Error);
            tracing::callsite::rebuild_interest_cache();
        }
    }

    /// Returns the level of the longest configured prefix of `target`.
    fn level(&self, target: &str) -> LogLevel {
        let levels = self.0.levels.read();
        let inherited = levels.iter().rfind(|(prefix, _)| target.starts_with(*prefix) && *prefix != Logger::ROOT);
        inherited.map_or(levels[Logger::ROOT], |(_, level)| *level)
    }

    fn allows(&self, metadata: &Metadata<'_>) -> bool {
        metadata.target() == CHANGE_TARGET || *metadata.level() <= to_filter(self.level(metadata.target()))
    }
}

/// Parses a comma-separated list of `LEVEL` and `LOGGER=LEVEL` directives. The level of `root` defaults to `info`. The
/// error is a message for the user.
impl FromStr for LogLevels {
    type Err = String;

    fn from_str(text: &str) -> Result<Self, String> {
        // As in Kafka's `log4j2.yaml`, requests are logged only if their own logger is set.
        let defaults = [(Logger::ROOT.to_owned(), LogLevel::Info), (REQUEST.to_owned(), LogLevel::Warn)];
        let mut levels = OrdMap::from(defaults);
        for directive in text.split(',').map(str::trim).filter(|directive| !directive.is_empty()) {
            let (name, level) = directive.rsplit_once('=').unwrap_or((Logger::ROOT, directive));
            levels.insert(parse_target(name)?.to_owned(), parse_level(level)?);
        }

        let configured = levels.keys().cloned().collect();

        // That library logs each retry, whereas the node reports the failures that last.
        if levels[Logger::ROOT] == LogLevel::Info {
            levels.entry("object_store".to_owned()).or_insert(LogLevel::Warn);
        }

        // That library warns of "suspicious activity" whenever a browser presents a session that has ended.
        if matches!(levels[Logger::ROOT], LogLevel::Info | LogLevel::Warn) {
            levels.entry("tower_sessions".to_owned()).or_insert(LogLevel::Error);
        }

        Ok(Self(Arc::new(Shared { levels: RwLock::new(levels), configured, changing: Mutex::new(()) })))
    }
}

impl Loggers for LogLevels {
    fn list(&self) -> Vec<Logger> {
        let targets = LOGGERS.iter().map(|(target, _)| *target).chain(self.0.configured.iter().map(String::as_str));
        let aliases = LOGGERS.iter().flat_map(|(target, names)| names.iter().map(|name| (*name, *target)));
        let names: OrdSet<_> = targets.map(|target| (target, target)).chain(aliases).collect();

        let logger = |(name, target): (&str, &str)| Logger {
            name: name.into(),
            target: target.into(),
            level: self.level(target),
        };
        names.into_iter().map(logger).collect()
    }

    fn set_levels(&self, changes: &[(&str, Option<LogLevel>)], cause: &str) {
        let _changing = self.0.changing.lock();
        for &(logger, level) in changes {
            match level {
                Some(level) => self.0.levels.write().insert(logger.to_owned(), level),
                None => self.0.levels.write().remove(logger),
            };

            let log_level = self.level(logger).name();
            let is_inherited = level.is_none();
            tracing::warn!(target: CHANGE_TARGET, logger, log_level, is_inherited, cause, "log level changed");
        }

        tracing::callsite::rebuild_interest_cache();
    }
}

impl<S: Subscriber> Layer<S> for LogLevels {
    /// Lets `tracing` cache the result, so that a disabled line costs no lookup.
    fn register_callsite(&self, metadata: &'static Metadata<'static>) -> Interest {
        if self.allows(metadata) { Interest::always() } else { Interest::never() }
    }

    fn enabled(&self, metadata: &Metadata<'_>, _: Context<'_, S>) -> bool {
        self.allows(metadata)
    }

    fn max_level_hint(&self) -> Option<LevelFilter> {
        self.0.levels.read().values().copied().chain([LogLevel::Warn]).max().map(to_filter)
    }
}

/// Accepts a logger's name in Kafka, or any module path.
fn parse_target(name: &str) -> Result<&str, String> {
    let is_path = !name.is_empty() && name.chars().all(|it| it.is_ascii_alphanumeric() || it == '_' || it == ':');
    let aliased = LOGGERS.iter().find(|(_, names)| names.contains(&name)).map(|(target, _)| *target);
    aliased.or(is_path.then_some(name)).ok_or_else(|| format!("`{name}` is not a logger"))
}

fn parse_level(text: &str) -> Result<LogLevel, String> {
    let level = LogLevel::ALL.into_iter().find(|level| level.name().eq_ignore_ascii_case(text));
    level.ok_or_else(|| format!("`{text}` is not a log level; use error, warn, info, debug or trace"))
}

const fn to_filter(level: LogLevel) -> LevelFilter {
    match level {
        LogLevel::Off => LevelFilter::OFF,
        // The errors that stop a node are logged like all others.
        LogLevel::Fatal | LogLevel::Error => LevelFilter::ERROR,
        LogLevel::Warn => LevelFilter::WARN,
        LogLevel::Info => LevelFilter::INFO,
        LogLevel::Debug => LevelFilter::DEBUG,
        LogLevel::Trace => LevelFilter::TRACE,
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_target_inherits_from_its_longest_configured_prefix() {
        let levels: LogLevels = "error,kafka=info,ottla::event=debug,kafka.log.LogCleaner=trace".parse().unwrap();
        let targets = ["hyper", "ottla_server::net", "ottla::event::log", "ottla::event::cleaner", REQUEST];
        assert_eq!(targets.map(|it| levels.level(it).name()), ["ERROR", "INFO", "DEBUG", "TRACE", "WARN"]);
    }

    #[test]
    fn a_module_in_the_initial_filter_stays_a_logger_without_its_level() {
        let levels: LogLevels = "hyper=trace".parse().unwrap();
        levels.set_levels(&[("hyper", None)], "test");
        assert_eq!(levels.list().iter().find(|it| it.name == "hyper").map(|it| it.level), Some(LogLevel::Info));
    }
}
