//! A minimal tokenizer, for the checks that precede parsing and for the values of aggregate options.

/// Splits text into words, string literals and single characters, and skips comments and whitespace. It never fails: a
/// malformed token is left for the parser to report.
pub(super) fn tokens(text: &str) -> impl Iterator<Item = &str> {
    pieces(text).filter(|piece| !is_blank(piece))
}

/// Like [`tokens`], but includes comments and whitespace, so that the pieces add up to the text.
pub(super) fn pieces(mut text: &str) -> impl Iterator<Item = &str> {
    std::iter::from_fn(move || {
        let (piece, rest) = text.split_at(piece_length(text)?);
        text = rest;
        Some(piece)
    })
}

/// Returns whether a piece is whitespace or a complete comment.
pub(super) fn is_blank(piece: &str) -> bool {
    let is_block_comment = piece.strip_prefix("/*").is_some_and(|rest| rest.ends_with("*/"));
    is_block_comment || piece.starts_with("//") || piece.starts_with(|c: char| c == '#' || c.is_ascii_whitespace())
}

/// Returns whether a token is an identifier, a number, or a part of a dotted name.
pub(super) fn is_word(token: &str) -> bool {
    token.starts_with(is_word_character)
}

/// Returns whether a token is a string literal.
pub(super) fn is_string(token: &str) -> bool {
    token.starts_with(['"', '\''])
}

fn piece_length(text: &str) -> Option<usize> {
    let first = text.chars().next()?;
    let end = if first == '#' || text.starts_with("//") {
        text.find('\n')
    } else if let Some(comment) = text.strip_prefix("/*") {
        comment.find("*/").map(|at| at + "/**/".len())
    } else if is_string(text) {
        let mut is_escaped = false;
        let closing = text[1..].find(|c: char| {
            let is_end = c == '\n' || (c == first && !is_escaped);
            is_escaped = c == '\\' && !is_escaped;
            is_end
        });
        closing.map(|at| at + 2)
    } else if is_word_character(first) {
        text.find(|c: char| !is_word_character(c))
    } else if first.is_ascii_whitespace() {
        text.find(|c: char| !c.is_ascii_whitespace())
    } else {
        Some(first.len_utf8())
    };
    Some(end.unwrap_or(text.len()))
}

fn is_word_character(character: char) -> bool {
    character.is_ascii_alphanumeric() || character == '_' || character == '.'
}
