//! Quotes the words of suggested commands for a POSIX shell.

/// Quotes a word of a suggested command, if a shell would otherwise split or expand it.
pub fn shell_word(word: &str) -> String {
    let is_plain = !word.is_empty() && word.chars().all(|c| c.is_ascii_alphanumeric() || "-_.,:=/@".contains(c));
    if is_plain { word.to_owned() } else { format!("'{}'", word.replace('\'', r"'\''")) }
}

/// Formats an option of a suggested command. A value that starts with a hyphen is written as `--name=value`, so that it
/// is not mistaken for another option.
pub fn shell_flag(name: &str, value: &str) -> String {
    format!("--{name}{}{}", if value.starts_with('-') { '=' } else { ' ' }, shell_word(value))
}
