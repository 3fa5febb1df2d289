//! Removes the denied entries from a request's list, and merges their errors into the response.

use alloc::vec::Vec;
use core::mem::take;

use ottla_protocol::ErrorCode;

use super::{Check, Rejection, Verdict, amend};
use crate::api::Api;
use crate::api::authorization::Guard;
use crate::api::lists::List;

/// The results for the denied entries of a list, each with the entry's position.
///
/// Positions are preserved because the responses to the parts of a split request are merged by position.
#[derive(Debug)]
pub(super) struct Denied<E>(Vec<(usize, E)>);

impl<E> Denied<E> {
    /// Removes the entries for which `deny` returns a result.
    pub(super) fn extract<T>(entries: &mut Vec<T>, mut deny: impl FnMut(&T) -> Option<E>) -> Self {
        let mut denied = Vec::new();
        let mut positions = 0..;
        entries.retain(|entry| {
            let result = positions.next().zip(deny(entry));
            let is_allowed = result.is_none();
            denied.extend(result);
            is_allowed
        });

        Self(denied)
    }

    pub(super) const fn is_empty(&self) -> bool {
        self.0.is_empty()
    }

    /// Inserts the result of each denied entry into `results`, at the entry's original position.
    pub(super) fn merge_into(self, results: &mut Vec<E>) {
        if self.is_empty() {
            return;
        }

        let mut served = take(results).into_iter();
        for (position, result) in self.0 {
            results.extend(served.by_ref().take(position.saturating_sub(results.len())));
            results.push(result);
        }

        results.extend(served);
    }
}

/// Removes the entries that `require` rejects, and returns an error result for each, in the format of the API's error
/// response. If no entry is left, returns `Err` with the complete response, so that a client without any permission
/// never reaches a handler.
pub(super) fn remove_denied<A: Api, T: Clone, E>(
    request: &mut A,
    check: &mut Check<'_>,
    (entries, results): (List<A, T>, List<A::Response, E>),
    mut require: impl FnMut(&mut Guard<'_>, &T) -> Result<(), ErrorCode>,
) -> Result<Denied<E>, Rejection<A::Response>> {
    let mut allowed = take(entries(request));
    let denied = Denied::extract(&mut allowed, |entry| {
        let code = require(&mut check.guard, entry).err()?;
        *entries(request) = Vec::from([entry.clone()]);
        let result = results(&mut request.error_response(check.version, &code.into())).pop();
        Some(result.expect("an error response has a result for each entry of this list"))
    });

    let is_nothing_left = allowed.is_empty();
    *entries(request) = allowed;

    if is_nothing_left {
        let mut response = request.error_response(check.version, &ErrorCode::None.into());
        denied.merge_into(results(&mut response));
        return Err(Rejection::Response(response));
    }

    Ok(denied)
}

/// Serves the entries that `require` accepts, and fails the others.
pub(super) fn each<A: Api, T: Clone, E: Send + 'static>(
    request: &mut A,
    check: &mut Check<'_>,
    lists: (List<A, T>, List<A::Response, E>),
    require: impl FnMut(&mut Guard<'_>, &T) -> Result<(), ErrorCode>,
) -> Verdict<A> {
    let denied = remove_denied(request, check, lists, require)?;
    if denied.is_empty() { Ok(None) } else { amend(move |response, _| denied.merge_into(lists.1(response))) }
}

#[cfg(test)]
mod tests {
    use proptest::prelude::*;

    use super::*;

    proptest! {
        #[test]
        fn merging_restores_the_order(all in prop::collection::vec(0..100_u8, 0..20)) {
            let mut entries = all.clone();
            let denied = Denied::extract(&mut entries, |entry| (entry % 2 == 0).then_some(*entry));
            prop_assert!(entries.iter().all(|entry| entry % 2 == 1));
            denied.merge_into(&mut entries);
            prop_assert_eq!(entries, all);
        }
    }
}
