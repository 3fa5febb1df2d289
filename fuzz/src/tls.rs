//! Fuzzes the subjects of client certificates, the principal mapping rules, and PEM keys and certificates.
//!
//! Input: a DER certificate; or text, which is used both as PEM data and as a line of rules followed by a name.

use ottla_tls::{MappingRules, Properties, ServerTls, subject_name};

/// Matching takes time in proportion to the product of the lengths of the rules and of the name.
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
