//! What the commands that can remove access have in common.

use ottla_operations::access::{Caller, Loss};

use crate::connection::connector;
use crate::context::Context;
use crate::error::{Error, Exit, Result};
use crate::units::plural;

const DESCRIBED_LOSSES_MAX: usize = 20;

/// Finds out as whom the brokers see this command.
pub(crate) async fn caller(cx: &Context) -> Result<Caller> {
    let admin = cx.admin().await?;
    let connector = connector(&cx.connection()?.effective())?;
    let caller = Box::pin(Caller::read(&admin, &connector)).await;
    caller.map_err(|error| Error::from(error).context("cannot read the permissions of this command"))
}

/// Returns the error for ACLs through which the caller would have these `losses`.
pub(crate) fn locked_out(caller: &Caller, losses: &[Loss]) -> Error {
    let principal = &caller.principal;
    Error::new(Exit::Unsafe, format!("the ACLs would lock out {principal}, as whom this command logs in"))
        .code("LOCKOUT")
        .why(describe_losses(losses).join("\n"))
        .hint(format!("allow these operations to {principal}, and let no DENY match it; or log in as a super user"))
}

/// Returns a sentence for each of the first losses, and one that counts the rest.
pub(crate) fn describe_losses(losses: &[Loss]) -> Vec<String> {
    let mut sentences = Vec::from_iter(losses.iter().take(DESCRIBED_LOSSES_MAX).map(Loss::to_string));
    if losses.len() > sentences.len() {
        sentences.push(format!("access is lost in {}", plural(losses.len() - sentences.len(), "more case")));
    }
    sentences
}
