//! Suggests the name that a user has probably meant.

/// Appends "did you mean" to `message`, if one of the `candidates` resembles `name`.
pub fn with_suggestion(message: String, name: &str, candidates: impl IntoIterator<Item: AsRef<str>>) -> String {
    match most_similar(name, candidates) {
        Some(similar) => format!("{message}; did you mean \"{similar}\"?"),
        None => message,
    }
}

/// Returns the candidate with the smallest edit distance to `name`, if at most a third of the characters differ.
fn most_similar(name: &str, candidates: impl IntoIterator<Item: AsRef<str>>) -> Option<String> {
    let lowercase = name.to_lowercase();
    let scored = candidates.into_iter().filter(|candidate| candidate.as_ref() != name).map(|candidate| {
        (strsim::osa_distance(&lowercase, &candidate.as_ref().to_lowercase()), candidate.as_ref().to_owned())
    });
    scored.min().filter(|(edits, _)| *edits <= name.chars().count() / 3).map(|(_, candidate)| candidate)
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn only_similar_names_are_suggested() {
        let suggestion = |name| most_similar(name, ["orders", "orders-eu", "payments", "b"]);
        for typo in ["order", "odrers", "ORDERS"] {
            assert_eq!(suggestion(typo).as_deref(), Some("orders"));
        }
        assert_eq!(["invoices", "a", ""].map(suggestion), [None, None, None]);
    }
}
