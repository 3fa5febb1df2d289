//! Applies config providers to a node's properties (KIP-421).

use ottla_engine::config::{ConfigError, Properties, broker, is_security_property, unprefixed};
use ottla_input::providers::{self, Undeclared};

/// Resolves the value of the property `key` with the providers that `declarations` define, using blocking I/O. The
/// value of a property that Ottla ignores is returned as it is.
///
/// # Errors
/// A placeholder cannot be resolved. The message contains no resolved value.
pub(super) fn resolve(key: &str, value: &str, declarations: &Properties) -> Result<String, ConfigError> {
    let Some(definition) = broker::find(unprefixed(key)) else { return Ok(value.to_owned()) };
    let grants_access = is_security_property(key) || definition.is_sensitive() || key == broker::SUPER_USERS.name;
    let undeclared = if grants_access { Undeclared::Reject } else { Undeclared::Keep };
    providers::resolve(value, declarations, undeclared).map_err(|message| ConfigError::new(key, message))
}

/// Puts the placeholders back into an error about the property `key`, because what they stand for may be secret.
pub(super) fn redact(key: &str, message: &str, raw: &Properties, resolved: &Properties) -> String {
    let values = raw.iter().filter(|(name, _)| name.ends_with(unprefixed(key)));
    let values = values.filter_map(|(name, raw)| Some((raw, resolved.get(name)?.trim())));
    let values = values.filter(|(raw, resolved)| raw.contains("${") && !resolved.is_empty());
    values.fold(message.to_owned(), |message, (raw, resolved)| message.replace(resolved, raw))
}

#[cfg(test)]
mod tests {
    use std::fs;

    use ottla_input::providers::PROVIDERS;

    use super::*;

    const KEY: &str = "listener.name.a.plain.sasl.jaas.config";

    #[test]
    fn placeholders_are_resolved_or_rejected() {
        let dir = tempfile::tempdir().unwrap();
        let [inside, outside] = ["inside", "outside"].map(|name| dir.path().join(name).display().to_string());
        for path in [&inside, &outside] {
            fs::create_dir(path).unwrap();
            fs::write(format!("{path}/secrets"), "\u{feff}a=hunter2 ${env:PATH}").unwrap();
        }
        std::os::unix::fs::symlink(format!("{outside}/secrets"), format!("{inside}/link")).unwrap();
        let declarations = [
            ("", "dir, env,file,strimzi,vault,none"),
            (".dir.class", "org.apache.kafka.common.config.provider.DirectoryConfigProvider"),
            (".dir.param.allowed.paths", &inside),
            (".env.class", "org.apache.kafka.common.config.provider.EnvVarConfigProvider"),
            (".env.param.allowlist.pattern", "CARGO_PKG_.*"),
            (".file.class", "org.apache.kafka.common.config.provider.FileConfigProvider"),
            (".file.param.allowed.paths", &inside),
            (".strimzi.class", "io.strimzi.kafka.EnvVarConfigProvider"),
            (".vault.class", "com.example.Vault"),
        ];
        let declarations = declarations.map(|(key, value)| (format!("{PROVIDERS}{key}"), value.to_owned())).into();
        let resolve = |key, value: &str| resolve(key, value, &declarations).map_err(|error| error.message);
        for (value, expected) in [
            ("<${env:CARGO_PKG_NAME}${strimzi:CARGO_PKG_NAME}>", "<ottla-serverottla-server>"),
            (&format!("${{file:{inside}/secrets:a}}"), "hunter2 ${env:PATH}"),
            (&format!("${{dir:{inside}:secrets}}"), "a=hunter2 ${env:PATH}"),
            ("${name} ${a b:c} ${env:", "${name} ${a b:c} ${env:"),
        ] {
            assert_eq!(resolve(KEY, value).as_deref(), Ok(expected));
        }
        for (value, expected) in [
            ("${env:PATH}", "allowlist.pattern"),
            ("${env:CARGO_PKG_UNSET}", "not set"),
            ("${other:NAME}", "declare it"),
            ("${none:NAME}", "none.class"),
            ("${vault:NAME}", "cannot load"),
            (&format!("${{file:{inside}/secrets:b}}"), "no such property"),
            (&format!("${{file:{inside}/../outside/secrets:a}}"), "allowed.paths"),
            (&format!("${{dir:{inside}:link}}"), "allowed.paths"),
            (&format!("${{dir:{inside}:../outside/secrets}}"), "name of a file"),
        ] {
            let error = resolve(KEY, value).unwrap_err();
            assert!(error.contains(expected) && !error.contains("hunter2"), "{value}: {error}");
        }
        assert_eq!(resolve("broker.rack", "${other:NAME}").as_deref(), Ok("${other:NAME}"));
        assert_eq!(resolve("plugin.secret", "${vault:NAME}").as_deref(), Ok("${vault:NAME}"));
    }
}
