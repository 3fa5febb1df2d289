//! JAAS login configuration files, as Apache Kafka's brokers read them (KIP-85, KIP-103).

use std::collections::BTreeMap;
use std::fmt;

use super::scanner::Scanner;
use super::{Entry, Module, RawEntry, scan_entry};
use crate::Mechanism;

const SERVER_SECTION: &str = "KafkaServer";

/// The sections of a JAAS file: `NAME { CLASS FLAG NAME=VALUE ...; ... };`. `Debug` omits their content.
pub struct JaasFile(BTreeMap<String, Vec<RawEntry>>);

impl JaasFile {
    /// Parses a file. Any login module is accepted, because other programs may use other sections.
    ///
    /// # Errors
    /// If the syntax is wrong, or a section appears twice.
    pub fn parse(text: &str) -> Result<Self, String> {
        let mut scanner = Scanner::new(text);
        let mut sections = BTreeMap::new();
        while !scanner.is_at_end() {
            let is_end = |rest: &str| rest.starts_with(|next: char| next.is_whitespace() || "{/".contains(next));
            let name = scanner.text_until("the name of a section", is_end)?;
            let mut entries = Vec::new();
            scanner.expect('{')?;

            while !scanner.accept('}') {
                entries.push(scan_entry(&mut scanner)?);
            }

            scanner.expect(';')?;
            if sections.insert(name.clone(), entries).is_some() {
                return Err(format!("the section {name} appears twice"));
            }
        }

        Ok(Self(sections))
    }

    /// Returns the `sasl.jaas.config` for one mechanism of a listener, from the section `<listener>.KafkaServer` or
    /// else `KafkaServer`. Returns `None` if the file has neither. `variables` holds the Java system properties, to
    /// which a value can refer as `${name}`.
    ///
    /// # Errors
    /// If the section has an unsupported login module or option, or refers to an unknown variable.
    pub fn server_config(
        &self,
        listener: &str,
        mechanism: Mechanism,
        variables: &BTreeMap<String, String>,
    ) -> Result<Option<String>, String> {
        let own = format!("{}.{SERVER_SECTION}", listener.to_lowercase());
        let Some((name, section)) = [&own, SERVER_SECTION].into_iter().find_map(|name| self.0.get_key_value(name))
        else {
            return Ok(None);
        };

        let in_section = |message| format!("section {name}: {message}");
        let entries = section.iter().cloned().map(Entry::new).collect::<Result<Vec<_>, _>>().map_err(in_section)?;

        // As in Kafka, the first module with an option supplies it, and the first login serves all mechanisms.
        let own_options = entries.iter().filter(|it| it.module == Module::of(mechanism)).flat_map(|it| &it.options);
        let login = entries.iter().find(|it| it.module != Module::OAuthBearer && it.options.contains_key("username"));
        let login = ["username", "password"].into_iter().filter_map(|name| login?.options.get_key_value(name));

        let mut options = BTreeMap::new();
        for (option, value) in login.chain(own_options).rev() {
            let unknown = || in_section(format!("{option} refers to a system property that KAFKA_OPTS does not set"));
            options.insert(option.as_str(), expand(value, variables).ok_or_else(unknown)?);
        }

        Ok(Some(super::config(mechanism, options.iter().map(|(name, value)| (*name, value.as_str())))))
    }
}

/// Replaces each `${name}`. Returns `None` if a variable is unknown.
fn expand(mut text: &str, variables: &BTreeMap<String, String>) -> Option<String> {
    let mut expanded = String::new();
    while let Some((before, rest)) = text.split_once("${")
        && let Some((name, after)) = rest.split_once('}')
    {
        expanded.extend([before, variables.get(name)?]);
        text = after;
    }
    Some(expanded + text)
}

impl fmt::Debug for JaasFile {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.debug_tuple("JaasFile").field(&self.0.keys()).finish()
    }
}

#[cfg(test)]
mod tests {
    use ottla_access::scram::ScramMechanism::Sha512;

    use super::super::MODULES;
    use super::*;

    const PLAIN: &str = MODULES[0].0;
    const SCRAM: &str = MODULES[1].0;

    /// Returns the options for a listener and mechanism as `name=value` pairs.
    fn options(text: &str, listener: &str, mechanism: Mechanism) -> Result<Option<String>, String> {
        let variables = [("secret".to_owned(), "from-opts".to_owned())].into();
        let config = JaasFile::parse(text)?.server_config(listener, mechanism, &variables)?;
        let pairs = |entry: Entry| Vec::from_iter(entry.options.iter().map(|(name, value)| format!("{name}={value}")));
        Ok(config.map(|config| pairs(Entry::parse(&config).unwrap()).join(" ")))
    }

    #[test]
    fn listener_section_replaces_the_shared_one_and_modules_are_merged() {
        let text = format!(
            "// A comment\nClient {{ com.example.Other required a=b; }};
             KafkaServer{{
               {SCRAM} required username=node password=\"${{secret}}\";
               {PLAIN} required username=other password=other user_a=one; // another
               {PLAIN} required user_a=two user_b=two;
             }};
             inner.KafkaServer {{ {PLAIN} required user_c=three; }} ;"
        );
        let login = "password=from-opts username=node";
        let plain = "password=from-opts user_a=one user_b=two username=node";
        for (listener, mechanism, expected) in [
            ("OUTER", Mechanism::Plain, plain),
            ("OUTER", Mechanism::Scram(Sha512), login),
            ("INNER", Mechanism::Plain, "user_c=three"),
        ] {
            assert_eq!(options(&text, listener, mechanism), Ok(Some(expected.to_owned())));
        }
        assert_eq!(options("KafkaClient {};", "A", Mechanism::Plain), Ok(None));
    }

    #[test]
    fn errors_explain_the_problem_without_the_password() {
        for (text, expected) in [
            (format!("KafkaServer {{ {PLAIN} required user_a=hunter2; }}"), "`;`"),
            (format!("KafkaServer {{ {PLAIN} required user_a=\"${{env:hunter2}}\"; }};"), "user_a refers to"),
            ("KafkaServer { com.example.Ldap required password=hunter2; };".into(), "com.example.Ldap is not"),
            ("KafkaServer {}; KafkaServer {};".into(), "twice"),
        ] {
            let error = options(&text, "A", Mechanism::Plain).unwrap_err();
            assert!(error.contains(expected) && !error.contains("hunter2"), "{text}: {error}");
        }
    }
}
