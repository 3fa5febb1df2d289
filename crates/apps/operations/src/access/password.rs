//! Passwords in files and on standard input.

use crate::failure::{Failure, Rejection};

/// Removes the line break. Spaces are part of the password.
///
/// # Errors
/// The text is empty, or has more than one line.
pub fn password_from_line(text: &str) -> Result<String, Rejection> {
    match text.lines().collect::<Vec<_>>()[..] {
        [] | [""] => Err(Rejection::new(Failure::Invalid, "the password is empty")),
        [password] => Ok(password.to_owned()),
        _ => Err(Rejection::new(Failure::Invalid, "the password has more than one line")),
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn password_is_exactly_one_line() {
        for text in [" a b ", " a b \n", " a b \r\n"] {
            assert_eq!(password_from_line(text).unwrap(), " a b ");
        }
        for text in ["", "\n", "a\nb"] {
            assert!(password_from_line(text).is_err(), "{text:?}");
        }
    }
}
