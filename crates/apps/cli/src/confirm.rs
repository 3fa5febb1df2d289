//! `--dry-run`, and the approval of a command's plan (ADR 0051).

use std::io::{IsTerminal as _, stderr, stdin};
use std::process::ExitCode;

use clap::{ArgMatches, Args};
use ottla_operations::plan::{Approved, ChangePlan};

use crate::context::Context;
use crate::error::{Error, Exit, Result};
use crate::terminal::{Format, printable, write_diagnostic};

/// The flag of a command that changes the cluster but destroys nothing.
#[derive(Debug, Clone, Copy, Args)]
pub(crate) struct DryRun {
    /// Show what would be done, and change nothing.
    #[arg(long)]
    dry_run: bool,
}

impl DryRun {
    /// Returns whether a command has this flag, and it is set.
    pub(crate) fn is_in(command: &ArgMatches) -> bool {
        matches!(command.try_get_one("dry_run"), Ok(Some(true)))
    }

    pub(crate) fn is_set(self) -> bool {
        self.dry_run
    }

    /// Returns whether the command must stop because this is a dry run. If so, prints a note that nothing was changed.
    pub(crate) fn stops(self, cx: &Context) -> bool {
        if self.dry_run {
            cx.note_cluster();
            cx.missing_brokers().into_iter().for_each(|missing| cx.warn(missing));
            cx.note("Dry run: nothing was changed.");
        }
        self.dry_run
    }

    /// Approves a plan that needs no confirmation. Returns `None` in a dry run.
    pub(crate) fn approve<P>(self, cx: &Context, plan: P) -> Option<Approved<P>> {
        if self.stops(cx) {
            return None;
        }

        cx.note_cluster();
        Some(Approved::without_review(plan))
    }
}

/// The flags of a destructive command.
#[derive(Debug, Clone, Copy, Args)]
pub(crate) struct Confirm {
    /// Do not ask for confirmation.
    #[arg(short, long)]
    yes: bool,
    #[command(flatten)]
    pub(crate) dry_run: DryRun,
}

impl Confirm {
    /// Approves a plan that has been printed, once the user has answered `question`. Returns `None` in a dry run.
    ///
    /// # Errors
    /// Fails like [`Self::ask`], or if the plan has become out of date during the prompt.
    pub(crate) async fn approve<P: ChangePlan<Error: Into<Error>>>(
        self,
        cx: &Context,
        plan: P,
        client: &mut P::Client,
        question: impl AsRef<str>,
    ) -> Result<Option<Approved<P>>> {
        if !self.ask(cx, question)? {
            return Ok(None);
        }
        if self.yes {
            return Ok(Some(Approved::without_review(plan)));
        }
        Approved::after_review(plan, client).await.map(Some)
    }

    /// Like [`Self::approve`], for a plan whose facts are those of a second plan. `plan_again` makes that.
    pub(crate) async fn approve_against<P: ChangePlan<Client = P, Error: Into<Error>>>(
        self,
        cx: &Context,
        plan: P,
        plan_again: impl Future<Output = Result<P>>,
        question: impl AsRef<str>,
    ) -> Result<Option<Approved<P>>> {
        if !self.ask(cx, question)? {
            return Ok(None);
        }
        if self.yes {
            return Ok(Some(Approved::without_review(plan)));
        }

        let mut current = Box::pin(plan_again).await?;
        Approved::after_review(plan, &mut current).await.map(Some)
    }

    /// Names the cluster, and asks `question` on the terminal, unless `--yes` was given. Returns `false` in a dry run.
    ///
    /// # Errors
    /// [`Exit::Unsafe`] if the user declines, or if there is no terminal to ask on.
    pub(crate) fn ask(self, cx: &Context, question: impl AsRef<str>) -> Result<bool> {
        if self.dry_run.stops(cx) {
            return Ok(false);
        }

        cx.end_wait();
        if self.yes {
            cx.note_cluster();
        } else {
            // Even with `--quiet`, because it is a part of the question.
            if let Some(cluster) = cx.describe_cluster() {
                write_diagnostic(&printable(&cluster));
            }
            prompt(question.as_ref())?;
        }

        cx.begin_wait();
        Ok(true)
    }

    /// Returns whether [`Self::ask`] gets its reply from a person.
    pub(crate) fn is_interactive(self) -> bool {
        !self.yes && has_terminal()
    }
}

/// Asks `question` on the terminal, for a command that has no client.
///
/// # Errors
/// Prints the reason and returns the exit code if the user declines, or if there is no terminal to ask on.
pub fn confirm(question: &str) -> Result<(), ExitCode> {
    prompt(question).map_err(|error| {
        error.report(Format::Table);
        ExitCode::from(error.exit_code())
    })
}

fn has_terminal() -> bool {
    stdin().is_terminal() && stderr().is_terminal()
}

fn prompt(question: &str) -> Result<()> {
    if !has_terminal() {
        return Err(not_confirmed("this command needs confirmation; nothing was changed")
            .why(format!("there is no terminal on which to ask \"{question}\""))
            .hint("add --yes to confirm, or --dry-run to see what would change"));
    }

    anstream::eprint!("{} [y/N] ", printable(question));
    let mut reply = String::new();
    stdin().read_line(&mut reply).map_err(|error| Error::new(Exit::Failure, "cannot read the reply").why(error))?;

    match reply.trim().to_ascii_lowercase().as_str() {
        "y" | "yes" => Ok(()),
        _ => Err(not_confirmed("not confirmed; nothing was changed")),
    }
}

/// Builds the error for a missing confirmation. It has its own JSON error code, because it is the only `Exit::Unsafe`
/// error that `--yes` resolves.
fn not_confirmed(message: &str) -> Error {
    Error::new(Exit::Unsafe, message).code("NOT_CONFIRMED")
}
