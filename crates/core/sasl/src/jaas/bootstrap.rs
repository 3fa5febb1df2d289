//! SCRAM credentials in the syntax of `kafka-storage format --add-scram` (KIP-900).

use std::collections::BTreeMap;

use base64::Engine as _;
use base64::engine::general_purpose::STANDARD;
use ottla_access::scram::{ITERATIONS, ScramCredential, ScramMechanism};

use super::scanner::Scanner;
use crate::{SaslConfigError, random_salt};

const KEY: &str = "ottla.sasl.scram.bootstrap.credentials";

/// Parses entries such as `SCRAM-SHA-512=[name=admin,password=secret]`, separated by `;`, into users and credentials.
///
/// The other fields are `iterations`, and `salt` and `saltedpassword` in Base64. A value may be
/// [quoted](super::quote). Each password takes milliseconds to hash.
///
/// # Errors
/// If the syntax is wrong, a field is missing, unknown or invalid, or a user has two credentials for one mechanism.
pub fn bootstrap_credentials(text: &str) -> Result<Vec<(String, ScramCredential)>, SaslConfigError> {
    entries(text).map_err(|message| SaslConfigError::new(KEY, message))
}

fn entries(text: &str) -> Result<Vec<(String, ScramCredential)>, String> {
    let mut scanner = Scanner::new(text);
    let mut entries: Vec<(String, ScramCredential)> = Vec::new();
    while !scanner.is_at_end() {
        let mechanism = ScramMechanism::from_name(&scanner.word("a mechanism")?)
            .ok_or("an entry must have the form SCRAM-SHA-256=[name=NAME,password=PASSWORD], or SCRAM-SHA-512=[...]")?;
        scanner.expect('=')?;

        let mut fields = fields(&mut scanner)?;
        let name = fields.remove("name").filter(|name| !name.is_empty()).ok_or("an entry has no name")?;
        if entries.iter().any(|(user, credential)| *user == name && credential.mechanism == mechanism) {
            return Err(format!("{name} has two entries for {mechanism}"));
        }

        entries.push((name, credential(mechanism, fields)?));
        if !scanner.is_at_end() {
            scanner.expect(';')?;
        }
    }

    Ok(entries)
}

fn fields(scanner: &mut Scanner<'_>) -> Result<BTreeMap<String, String>, String> {
    let mut fields = BTreeMap::new();
    scanner.expect('[')?;

    loop {
        let name = scanner.word("the name of a field")?;
        scanner.expect('=')?;
        fields.insert(name, scanner.text_until("a value", |rest| rest.starts_with([',', ']']))?);

        if !scanner.accept(',') {
            return scanner.expect(']').map(|()| fields);
        }
    }
}

fn credential(mechanism: ScramMechanism, mut fields: BTreeMap<String, String>) -> Result<ScramCredential, String> {
    let mut binary = |name| {
        fields.remove(name).map(|text| STANDARD.decode(text)).transpose().map_err(|_| format!("{name} must be Base64"))
    };
    let salt = binary("salt")?;
    let salted_password = binary("saltedpassword")?;
    let password = fields.remove("password").filter(|password| !password.is_empty());

    let iterations = (fields.remove("iterations").map_or(Some(*ITERATIONS.start()), |text| text.parse().ok()))
        .filter(|iterations| ITERATIONS.contains(iterations))
        .ok_or_else(|| format!("iterations must be from {} to {}", ITERATIONS.start(), ITERATIONS.end()))?;
    if !fields.is_empty() {
        return Err("the only fields are name, password, salt, saltedpassword and iterations".into());
    }

    match (password, salted_password, salt) {
        (Some(password), None, salt) => {
            let salt = salt.unwrap_or_else(random_salt).into();
            Ok(ScramCredential::from_password(mechanism, password.as_bytes(), salt, iterations))
        }
        (None, Some(salted), Some(salt)) => {
            Ok(ScramCredential::from_salted_password(mechanism, &salted, salt.into(), iterations))
        }
        _ => Err("an entry needs either password, or saltedpassword and salt".into()),
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn parses_passwords_and_salted_passwords() {
        let salted = STANDARD.encode(ScramMechanism::Sha256.salted_password(b"two", b"salt", 4097));
        let text = format!(
            "SCRAM-SHA-512=[name=a,password=\"o,n];e\"]; \
             SCRAM-SHA-256=[name=b, iterations=4097, salt=c2FsdA==, saltedpassword={salted}];"
        );
        let [(a, first), (b, second)] = bootstrap_credentials(&text).unwrap().try_into().unwrap();
        assert_eq!((&*a, first.mechanism, first.iterations, &*b), ("a", ScramMechanism::Sha512, 4096, "b"));
        assert!(first.matches_password(b"o,n];e") && second.matches_password(b"two"));
        assert_eq!(bootstrap_credentials(" "), Ok(Vec::new()));
    }

    #[test]
    fn rejects_invalid_entries_without_quoting_the_password() {
        for fields in [
            "password=hunter2]",
            "name=a]",
            "name=a,password=hunter2",
            "name=a,password=a,hunter2=b]",
            "name=a,password=hunter2,iterations=1]",
            "name=a,saltedpassword=hunter2=]",
            "name=a,password=b];SCRAM-SHA-256=[name=a,password=hunter2]",
        ] {
            let error = bootstrap_credentials(&format!("SCRAM-SHA-256=[{fields}")).unwrap_err();
            assert!(error.key == KEY && !error.message.contains("hunter2"), "{error}");
        }
    }
}
