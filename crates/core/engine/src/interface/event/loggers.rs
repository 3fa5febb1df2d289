//! The log levels that clients read and change as the configs of a `BROKER_LOGGER` resource (KIP-412).

use alloc::string::String;
use alloc::vec::Vec;

/// A level of Log4j, from the least to the most verbose.
#[derive(Debug, Clone, Copy, PartialEq, Eq, PartialOrd, Ord)]
pub enum LogLevel {
    /// Nothing is logged. Clients cannot set this level.
    Off,
    /// Errors that stop the node.
    Fatal,
    /// Errors that need an operator.
    Error,
    /// Problems from which the node may recover.
    Warn,
    /// Infrequent changes.
    Info,
    /// Routine changes.
    Debug,
    /// Every batch of records.
    Trace,
}

impl LogLevel {
    /// All levels, in order.
    pub const ALL: [Self; 7] = [Self::Off, Self::Fatal, Self::Error, Self::Warn, Self::Info, Self::Debug, Self::Trace];

    /// Returns the level as a config value.
    #[must_use]
    pub const fn name(self) -> &'static str {
        match self {
            Self::Off => "OFF",
            Self::Fatal => "FATAL",
            Self::Error => "ERROR",
            Self::Warn => "WARN",
            Self::Info => "INFO",
            Self::Debug => "DEBUG",
            Self::Trace => "TRACE",
        }
    }
}

/// One name of a logger.
#[derive(Debug, Clone, PartialEq, Eq)]
pub struct Logger {
    /// The name that clients use.
    pub name: String,
    /// The logger's own name. It differs from `name` if that is the name of the equivalent logger in Kafka.
    pub target: String,
    /// The level in effect, which may be inherited.
    pub level: LogLevel,
}

impl Logger {
    /// The logger from which all others inherit their level.
    pub const ROOT: &str = "root";
}

/// The loggers of the process. They are not part of a node's state, because several nodes may share them.
pub trait Loggers: core::fmt::Debug {
    /// Returns every name of every logger.
    fn list(&self) -> Vec<Logger>;

    /// Sets the level of each [target](Logger::target), or lets it inherit its level if that is `None`. `cause`
    /// describes the request.
    fn set_levels(&self, levels: &[(&str, Option<LogLevel>)], cause: &str);
}
