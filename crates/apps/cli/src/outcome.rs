//! Turns the results of an operation on several items into one error and exit code.

use std::fmt::Display;

use ottla_client::ErrorCode;
use ottla_client::admin::Results;

use crate::error::{Error, Exit, Result};
use crate::units::plural;

/// How many items a message names.
const NAMED_ITEMS_MAX: usize = 5;

/// Succeeds if every item succeeded. Otherwise returns the first error, whose exit code becomes `Exit::Partial` if some
/// items succeeded. `action` is the verb in "cannot ...", and `noun` names the kind of item.
pub(crate) fn all_succeeded<T, E: Into<Error>>(
    action: &str,
    noun: &str,
    results: impl IntoIterator<Item = (impl Display, Result<T, E>)>,
) -> Result<()> {
    let (mut total, mut failures) = (0, Vec::<(String, Error)>::new());
    for (item, result) in results {
        total += 1;
        failures.extend(result.err().map(|error| (item.to_string(), error.into())));
    }
    let Some((_, first)) = failures.first() else { return Ok(()) };
    let names = abbreviate(&Vec::from_iter(failures.iter().map(|(item, _)| item)));
    if failures.len() == total {
        return Err(first.clone().context(format!("cannot {action} {names}")));
    }
    let message = format!("cannot {action} {} of {}: {names}", failures.len(), plural(total, noun));
    Err(first.clone().context(message).with_exit(Exit::Partial))
}

/// Turns the failures with `code` into successes. Use it if `code` means that nothing was left to do.
pub(crate) fn accepting<K>(code: ErrorCode, mut results: Results<K, ()>) -> Results<K, ()> {
    let accepted = results.values_mut().filter(|result| result.as_ref().is_err_and(|error| error.code() == Some(code)));
    accepted.for_each(|result| *result = Ok(()));
    results
}

/// Lists the first few items, and counts the rest.
pub(crate) fn abbreviate(items: &[impl Display]) -> String {
    let names = items.iter().take(NAMED_ITEMS_MAX).map(ToString::to_string).collect::<Vec<_>>().join(", ");
    match items.len().saturating_sub(NAMED_ITEMS_MAX) {
        0 => names,
        rest => format!("{names} and {rest} more"),
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn the_exit_code_tells_whether_anything_was_done() {
        let failed = || Err(Error::new(Exit::Conflict, "busy"));
        let outcome = |first| all_succeeded("delete", "group", [("a", first), ("b", failed())]).unwrap_err();
        assert_eq!((outcome(failed()).exit(), outcome(Ok(())).exit()), (Exit::Conflict, Exit::Partial));
        assert_eq!(outcome(Ok(())).to_string(), "cannot delete 1 of 2 groups: b: busy");
    }
}
