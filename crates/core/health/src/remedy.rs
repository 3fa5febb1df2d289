//! What to do about a problem.

use std::fmt;

use ottla_text::shell::Command;
use schemars::JsonSchema;
use serde::Serialize;

/// The steps that clear a problem. There is at least one. A step that applies only in some cases says so.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, JsonSchema)]
#[serde(transparent)]
pub struct Remedy(Vec<Step>);

/// One step of a remedy.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, JsonSchema)]
#[schemars(rename = "RemedyStep")]
pub struct Step {
    /// Full sentences. The last one ends with a colon if there is a command.
    pub text: String,
    /// A command for a POSIX shell. It has no placeholders.
    pub command: Option<String>,
    /// The command, if it connects to the cluster.
    #[serde(skip)]
    client_command: Option<Command>,
}

impl Remedy {
    /// Begins with a step that has no command.
    pub(crate) fn advise(text: impl Into<String>) -> Self {
        Self(Vec::new()).then(text)
    }

    /// Begins with a command that connects to the cluster.
    pub(crate) fn run(text: impl Into<String>, command: Command) -> Self {
        Self(Vec::new()).then_run(text, command)
    }

    pub(crate) fn then(mut self, text: impl Into<String>) -> Self {
        self.0.push(Step { text: text.into(), command: None, client_command: None });
        self
    }

    pub(crate) fn then_run(mut self, text: impl Into<String>, command: Command) -> Self {
        self.0.push(Step { text: text.into(), command: Some(command.render("")), client_command: Some(command) });
        self
    }

    /// Adds a command that works on a node's files.
    pub(crate) fn then_run_on_host(mut self, text: impl Into<String>, command: &Command) -> Self {
        self.0.push(Step { text: text.into(), command: Some(command.render("")), client_command: None });
        self
    }

    /// Returns the steps in order.
    #[must_use]
    pub fn steps(&self) -> &[Step] {
        &self.0
    }

    pub(crate) fn select_cluster(&mut self, flags: &str) {
        for step in &mut self.0 {
            if let Some(command) = &step.client_command {
                step.command = Some(command.render(flags));
            }
        }
    }
}

/// Writes the steps as one paragraph.
impl fmt::Display for Remedy {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        let mut separator = "";
        for step in &self.0 {
            write!(f, "{separator}{}", step.text)?;
            if let Some(command) = &step.command {
                write!(f, " `{command}`.")?;
            }
            separator = " ";
        }

        Ok(())
    }
}
