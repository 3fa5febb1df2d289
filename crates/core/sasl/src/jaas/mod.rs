//! The syntax of `sasl.jaas.config`, of JAAS files and of `ottla.sasl.scram.bootstrap.credentials`.
//!
//! All contain passwords, so a syntax error never quotes the text.

mod bootstrap;
mod file;
mod scanner;

use std::collections::BTreeMap;

pub use bootstrap::bootstrap_credentials;
pub use file::JaasFile;
use scanner::Scanner;

use crate::properties::{Property, is_class};
use crate::{Mechanism, SaslConfigError};

pub(crate) const KEY: &str = "sasl.jaas.config";

const MODULES: [(&str, Module); 3] = [
    ("org.apache.kafka.common.security.plain.PlainLoginModule", Module::Plain),
    ("org.apache.kafka.common.security.scram.ScramLoginModule", Module::Scram),
    ("org.apache.kafka.common.security.oauthbearer.OAuthBearerLoginModule", Module::OAuthBearer),
];
const CONTROL_FLAGS: [&str; 4] = ["required", "requisite", "sufficient", "optional"];

/// Returns `value` as a JAAS string, with the double quotes.
#[must_use]
pub fn quote(value: &str) -> String {
    let escaped = value.replace('\\', r"\\").replace('"', "\\\"").replace('\n', r"\n").replace('\r', r"\r");
    format!("\"{escaped}\"")
}

/// Returns the `sasl.jaas.config` that passes `options`, as names and values, to the login module of `mechanism`.
pub fn config<'a>(mechanism: Mechanism, options: impl IntoIterator<Item = (&'a str, &'a str)>) -> String {
    let (class, _) = MODULES[Module::of(mechanism) as usize];
    let options = options.into_iter().map(|(name, value)| format!(" {}={}", quote(name), quote(value)));
    format!("{class} required{};", options.collect::<String>())
}

/// A login module, in the order of [`MODULES`].
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub(crate) enum Module {
    Plain,
    Scram,
    OAuthBearer,
}

impl Module {
    const fn of(mechanism: Mechanism) -> Self {
        match mechanism {
            Mechanism::Plain => Self::Plain,
            Mechanism::Scram(_) => Self::Scram,
            Mechanism::OAuthBearer => Self::OAuthBearer,
        }
    }
}

/// The class of any login module, and its options.
type RawEntry = (String, BTreeMap<String, String>);

fn scan_entry(scanner: &mut Scanner<'_>) -> Result<RawEntry, String> {
    let class = scanner.word("the class of a login module")?;
    let flag = scanner.word("`required` after the login module")?;
    if !CONTROL_FLAGS.contains(&flag.to_ascii_lowercase().as_str()) {
        return Err("the login module must be followed by required, requisite, sufficient or optional".into());
    }

    let mut options = BTreeMap::new();
    while !scanner.accept(';') {
        let name = scanner.word("an option or the final `;`")?;
        scanner.expect('=')?;
        options.insert(name, scanner.word("a value")?);
    }

    Ok((class, options))
}

/// The one login module in a `sasl.jaas.config`: `CLASS FLAG NAME=VALUE ...;`.
pub(crate) struct Entry {
    pub(crate) module: Module,
    pub(crate) options: BTreeMap<String, String>,
}

impl Entry {
    pub(crate) fn from_property(property: Property<'_>) -> Result<Self, SaslConfigError> {
        Self::parse(property.value).map_err(|message| property.error(message))
    }

    /// Returns the options whose names start with `prefix`, without the prefix.
    pub(crate) fn options_with_prefix<'a>(&'a self, prefix: &'a str) -> impl Iterator<Item = (&'a str, &'a str)> {
        self.options.iter().filter_map(move |(name, value)| Some((name.strip_prefix(prefix)?, value.as_str())))
    }

    fn parse(text: &str) -> Result<Self, String> {
        let mut scanner = Scanner::new(text);
        let entry = scan_entry(&mut scanner)?;
        if !scanner.is_at_end() {
            return Err(scanner.expected("nothing after `;` (only one login module is allowed)"));
        }
        Self::new(entry)
    }

    fn new((class, options): RawEntry) -> Result<Self, String> {
        let entry = Self { module: module(&class)?, options };
        entry.check_options()?;
        Ok(entry)
    }

    /// Rejects the options that have an effect in Kafka but not here. Unknown options are ignored, as in Kafka.
    fn check_options(&self) -> Result<(), &'static str> {
        let has = |prefix| self.options_with_prefix(prefix).next().is_some();
        if self.options.get("tokenauth").is_some_and(|value| value.eq_ignore_ascii_case("true")) {
            Err("delegation tokens (tokenauth) are not supported; use the name and password of a SCRAM user")
        } else if has("unsecured") {
            Err("unsecured tokens are not supported; remove the unsecured* options and use an OAuth provider")
        } else if has("ssl.") {
            Err("ssl.* options are not supported here; remove them and add the provider's CA to the system's roots")
        } else {
            Ok(())
        }
    }
}

fn module(class: &str) -> Result<Module, String> {
    MODULES.iter().find(|(name, _)| is_class(class, name)).map(|(_, module)| *module).ok_or_else(|| {
        let name = if class.ends_with("Krb5LoginModule") { "Kerberos" } else { class };
        format!("{name} is not supported; use one of {}", MODULES.map(|(name, _)| name).join(", "))
    })
}

#[cfg(test)]
mod tests {
    use proptest::prelude::*;

    use super::*;

    const PLAIN: &str = MODULES[0].0;

    #[test]
    fn parses_quotes_escapes_comments_and_shaded_classes() {
        let text = format!(
            "/* a */ shaded.{PLAIN} REQUIRED // b\n  a=\"x\\\"; //\\\\\" b = 'y\"\\t\\101\\477'\r\n \
             c=z-1.$/**/d=\"\" \"e f\"=g ;\n"
        );
        let entry = Entry::parse(&text).unwrap();
        assert_eq!(entry.module, Module::Plain);
        let options: Vec<_> = entry.options_with_prefix("").collect();
        assert_eq!(options, [("a", "x\"; //\\"), ("b", "y\"\tA'7"), ("c", "z-1.$"), ("d", ""), ("e f", "g")]);
    }

    #[test]
    fn errors_explain_the_problem_without_the_password() {
        for (text, expected) in [
            (format!("{PLAIN} required password=hunter2"), "final `;`"),
            (format!("{PLAIN} required password=\"hunter2;"), "closing quote"),
            (format!("{PLAIN} required password=a hunter2;"), "`=`"),
            (format!("{PLAIN} hunter2;"), "followed by required"),
            (format!("{PLAIN} required; {PLAIN} required;"), "only one"),
            (format!("{PLAIN} required password=hunter2 tokenauth=true;"), "delegation tokens"),
            (format!("{PLAIN} required unsecuredLoginStringClaim_sub=a;"), "unsecured tokens"),
            (format!("{PLAIN} required ssl.truststore.password=hunter2;"), "ssl.* options"),
            ("com.sun.security.auth.module.Krb5LoginModule required;".into(), "Kerberos"),
            ("com.example.PlainLoginModule required;".into(), "com.example.PlainLoginModule is not supported"),
        ] {
            let error = Entry::parse(&text).err().unwrap();
            assert!(error.contains(expected) && !error.contains("hunter2"), "{text}: {error}");
        }
    }

    proptest! {
        #[test]
        fn quoted_values_round_trip(value in "(?s)(.|[\"'\\\\\r\n;/])*") {
            let entry = Entry::parse(&format!("{PLAIN} required password={};", quote(&value))).unwrap();
            prop_assert_eq!(&entry.options["password"], &value);
        }

        #[test]
        fn parsing_arbitrary_text_never_panics(text in "[a07é \n=;,/*\"'\\\\\\[\\]]{0,24}") {
            let _ = Entry::parse(&format!("{PLAIN} required {text}"));
            let _ = JaasFile::parse(&format!("a {{ {PLAIN} required {text}"));
            let _ = bootstrap_credentials(&format!("SCRAM-SHA-256=[{text}"));
        }
    }
}
