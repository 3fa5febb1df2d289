//! Fuzzes the subjects of client certificates, the principal mapping rules, and PEM keys and certificates.
//!
//! Input: either a DER certificate or text. Text is tried both as PEM data and as one line of mapping rules followed by
//! a name to map.

use ottla_tls::{MappingRules, Properties, ServerTls, subject_name};

/// Limits the input size, because matching time is proportional to the rules' length times the name's length.
const MAX_RULES_INPUT_BYTES: usize = 256;

/// # Panics
/// If a subject contains an unescaped NUL, or rules that end with `DEFAULT` do not match a name.
pub fn run(input: &[u8]) {
    if let Ok(name) = subject_name(input) {
        assert!(!name.contains('\0'), "{name:?}");
    }
    let Ok(text) = str::from_utf8(input) else { return };
    let keys = ["ssl.keystore.key", "ssl.keystore.certificate.chain", "ssl.truststore.certificates"];
    let _ = ServerTls::from_properties(&Properties::from(keys.map(|key| (key.to_owned(), text.to_owned()))));

    if text.len() <= MAX_RULES_INPUT_BYTES
        && let Some((rules, name)) = text.split_once('\n')
        && let Ok(rules) = MappingRules::parse(&format!("{rules},DEFAULT"))
    {
        assert!(rules.apply(name).is_ok());
    }
}
