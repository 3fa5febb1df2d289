//! Keeps text that other people have chosen from acting on a terminal, or from passing for something else.

use alloc::borrow::Cow;
use alloc::format;
use alloc::string::String;

/// Returns whether a character acts on a display instead of appearing on it: it can send a command to a terminal, start
/// a line, or reorder the text around it.
#[must_use]
pub fn is_control(character: char) -> bool {
    let is_separator = matches!(character, '\u{2028}' | '\u{2029}');
    let is_bidirectional =
        matches!(character, '\u{61c}' | '\u{200e}' | '\u{200f}' | '\u{202a}'..='\u{202e}' | '\u{2066}'..='\u{2069}');
    character.is_control() || is_separator || is_bidirectional
}

/// Writes [control characters](is_control) as `\n` or `\u{1b}`. The result is one line.
#[must_use]
pub fn printable(text: &str) -> String {
    let mut escaped = String::with_capacity(text.len());
    for character in text.chars() {
        if is_control(character) { escaped.extend(character.escape_default()) } else { escaped.push(character) }
    }
    escaped
}

/// Escapes the [control characters](is_control) that JSON allows in strings. The values stay the same.
#[must_use]
pub fn printable_json(json: &str) -> Cow<'_, str> {
    // Valid JSON has the characters below a space only as white space between its values.
    let needs_escape = |character: char| character > ' ' && is_control(character);

    // The first test has no branches, so it is much faster. It decides for most records.
    let is_suspect = json.bytes().fold(false, |is_suspect, byte| is_suspect | may_start_control(byte));
    if !is_suspect || !json.contains(needs_escape) {
        return Cow::Borrowed(json);
    }

    let mut escaped = String::with_capacity(json.len());
    for character in json.chars() {
        if needs_escape(character) {
            escaped += &format!("\\u{:04x}", u32::from(character));
        } else {
            escaped.push(character);
        }
    }
    Cow::Owned(escaped)
}

/// Returns whether the UTF-8 of some [control character](is_control) above a space starts with this byte.
const fn may_start_control(byte: u8) -> bool {
    (byte == 0x7f) | (byte == 0xc2) | (byte == 0xd8) | (byte == 0xe2)
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn only_control_characters_are_escaped() {
        assert_eq!(printable("注\n\x1b\u{9b}\u{202e}\u{2028}"), r"注\n\u{1b}\u{9b}\u{202e}\u{2028}");
        assert_eq!(printable_json("[\n\"注\x7f\u{9b}\u{202e}\"]"), "[\n\"注\\u007f\\u009b\\u202e\"]");
    }

    #[test]
    fn every_control_character_is_escaped_in_json() {
        for character in ('!'..=char::MAX).filter(|it| is_control(*it)) {
            assert_eq!(printable_json(&String::from(character)), format!("\\u{:04x}", u32::from(character)));
        }
    }
}
