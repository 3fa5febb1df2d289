//! Turns the results of an operation on several items into one error and exit code.

use std::fmt::Display;

pub(crate) use ottla_operations::text::abbreviate;

use crate::error::{Error, Exit, Result};
use crate::units::plural;

/// Succeeds if every item succeeded. Otherwise returns the first error, whose exit code becomes `Exit::Partial` if some
/// items succeeded. `action` is the verb in "cannot ...", and `noun` names the kind of item.
pub(crate) fn all_succeeded<T, E: Into<Error>>(
    action: &str,
    noun: &str,
    results: impl IntoIterator<Item = (impl Display, Result<T, E>)>,
) -> Result<()> {
    let mut total = 0;
    let mut failures = Vec::<(String, Error)>::new();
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
