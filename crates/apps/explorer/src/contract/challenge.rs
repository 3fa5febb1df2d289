//! The rules that turn a scenario into a challenge.

use serde::{Deserialize, Serialize};

use super::command::{Command, Fault, TimedCommand};
use super::error::{Code, RequestError};
use super::id::Id;
use super::state::State;

/// A scenario whose expectations are the user's goals. The user wins as soon as all steps have run and all expectations
/// hold, and otherwise loses at `duration_us`.
#[derive(Debug, Clone, PartialEq, Serialize, Deserialize)]
#[cfg_attr(test, derive(schemars::JsonSchema))]
pub struct Challenge {
    /// The situation in which the user starts.
    pub brief: String,
    /// The faults that the user may inject into any broker, and heal.
    #[serde(default)]
    pub broker_faults: Vec<Fault>,
    /// The faults that the user may inject into any consumer, and heal.
    #[serde(default)]
    pub consumer_faults: Vec<Fault>,
    /// The other commands that the user may give.
    #[serde(default)]
    pub options: Vec<ChallengeOption>,
    /// The maximum number of the user's commands.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub moves: Option<usize>,
    /// Each hint reveals more than the previous one.
    pub hints: Vec<String>,
    pub solution: Vec<TimedCommand>,
    /// What the solution teaches: one sentence for the verdict, and a paragraph about production.
    pub lesson: [String; 2],
}

/// A command that the page offers as a button.
#[derive(Debug, Clone, PartialEq, Serialize, Deserialize)]
#[cfg_attr(test, derive(schemars::JsonSchema))]
pub struct ChallengeOption {
    pub label: String,
    pub cmd: Command,
}

impl Challenge {
    /// Checks a command from a user who has already made `moves_made` moves.
    pub(crate) fn check_move(&self, command: &Command, moves_made: usize, state: &State) -> Result<(), RequestError> {
        let faults = match command.target().and_then(|target| state.resolve(target).ok()) {
            Some(Id::Broker(_)) => &self.broker_faults[..],
            Some(Id::Consumer(..)) => &self.consumer_faults,
            _ => &[],
        };

        let is_allowed = match command {
            Command::Fault { fault, .. } => faults.contains(fault),
            Command::Heal { .. } => !faults.is_empty(),
            // A user who can cut a link can also drop one message.
            Command::Drop { .. } => self.broker_faults.iter().chain(&self.consumer_faults).any(|it| *it == Fault::Cut),
            _ => false,
        };

        if !is_allowed && !self.options.iter().any(|option| option.cmd == *command) {
            return Err(Code::Rejected.error("This challenge does not allow that."));
        }
        if self.moves.is_some_and(|moves| moves_made >= moves) {
            return Err(Code::Rejected.error("You have no moves left. Rewind to take one back, or start over."));
        }

        Ok(())
    }
}
