//! Describes the access that a change of ACLs removes.

use super::caller::Caller;
use super::loss::Loss;
use crate::failure::{Failure, Rejection};
use crate::text::plural;

const DESCRIBED_LOSSES_MAX: usize = 20;

/// Returns the rejection of ACLs through which the caller would have these `losses`.
#[must_use]
pub fn locked_out(caller: &Caller, losses: &[Loss]) -> Rejection {
    let principal = &caller.principal;
    Rejection::new(Failure::Unsafe, format!("the ACLs would lock out {principal}, as whom this command logs in"))
        .why(describe_losses(losses).join("\n"))
        .hint(format!("allow these operations to {principal}, and let no DENY match it; or log in as a super user"))
}

/// Returns a sentence for each of the first losses, and one that counts the rest.
#[must_use]
pub fn describe_losses(losses: &[Loss]) -> Vec<String> {
    let mut sentences = Vec::from_iter(losses.iter().take(DESCRIBED_LOSSES_MAX).map(Loss::to_string));
    if losses.len() > sentences.len() {
        sentences.push(format!("access is lost in {}", plural(losses.len() - sentences.len(), "more case")));
    }
    sentences
}
