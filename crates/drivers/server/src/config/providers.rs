//! Config providers, which replace placeholders such as `${env:NAME}` and `${file:/path:key}` (KIP-421).
//!
//! Apache Kafka keeps a placeholder that it cannot resolve, which would make its text a password. Here that is an
//! error.

use std::fs;
use std::path::{Path, PathBuf};

use ottla_engine::config::{ConfigError, Properties, broker, is_security_property, unprefixed};
use ottla_protocol::properties;
use regex_lite::Regex;

const PROVIDERS: &str = "config.providers";

/// Looks up a path and a key. The first argument returns the provider's parameters.
type Lookup = fn(&dyn Fn(&str) -> Option<String>, &str, &str) -> Result<String, String>;

const CLASSES: [(&str, Lookup); 4] = [
    ("org.apache.kafka.common.config.provider.DirectoryConfigProvider", from_directory),
    ("org.apache.kafka.common.config.provider.EnvVarConfigProvider", from_environment),
    ("org.apache.kafka.common.config.provider.FileConfigProvider", from_file),
    ("io.strimzi.kafka.EnvVarConfigProvider", |_, _, name| from_environment(&|_| None, "", name)),
];

/// Resolves the value of the property `key` with the providers that `declarations` define, using blocking I/O. The
/// value of a property that Ottla ignores is returned as it is.
///
/// # Errors
/// A placeholder cannot be resolved. The message contains no resolved value.
pub(super) fn resolve(key: &str, mut value: &str, declarations: &Properties) -> Result<String, ConfigError> {
    let Some(definition) = broker::find(unprefixed(key)) else { return Ok(value.to_owned()) };
    let grants_access = is_security_property(key) || definition.is_sensitive() || key == "super.users";
    let mut resolved = String::new();
    while let Some((before, rest)) = value.split_once("${")
        && let Some((inner, after)) = rest.split_once('}')
    {
        let is_alias = |alias: &str| alias.chars().all(|it| it.is_ascii_alphanumeric() || "._-".contains(it));
        let aliases = || declarations.get(PROVIDERS).into_iter().flat_map(|list| list.split(',')).map(str::trim);
        let replacement = match inner.split_once(':') {
            Some((alias, reference)) if aliases().any(|it| it == alias) => look_up(alias, reference, declarations)
                .map_err(|reason| ConfigError::new(key, format!("cannot resolve ${{{inner}}}: {reason}")))?,
            Some((alias, _)) if grants_access && is_alias(alias) => {
                let message = format!("a placeholder names the provider '{alias}'; declare it in {PROVIDERS}");
                return Err(ConfigError::new(key, message));
            }
            _ => format!("${{{inner}}}"),
        };

        resolved.extend([before, &replacement]);
        value = after;
    }

    Ok(resolved + value)
}

/// Puts the placeholders back into an error about the property `key`, because what they stand for may be secret.
pub(super) fn redact(key: &str, message: &str, raw: &Properties, resolved: &Properties) -> String {
    let values = raw.iter().filter(|(name, _)| name.ends_with(unprefixed(key)));
    let values = values.filter_map(|(name, raw)| Some((raw, resolved.get(name)?.trim())));
    let values = values.filter(|(raw, resolved)| raw.contains("${") && !resolved.is_empty());
    values.fold(message.to_owned(), |message, (raw, resolved)| message.replace(resolved, raw))
}

fn look_up(alias: &str, reference: &str, declarations: &Properties) -> Result<String, String> {
    let setting = |name: &str| declarations.get(&format!("{PROVIDERS}.{alias}.{name}")).map(|it| it.trim().to_owned());
    let class = setting("class").ok_or_else(|| format!("set {PROVIDERS}.{alias}.class"))?;
    let (_, lookup) = CLASSES.iter().find(|(name, _)| *name == class).ok_or_else(|| {
        let supported = CLASSES.map(|(name, _)| name).join(", ");
        format!("Ottla cannot load the Java class {class}; provide the value through one of {supported}")
    })?;

    let (path, key) = reference.split_once(':').unwrap_or(("", reference));
    lookup(&|name| setting(&format!("param.{name}")), path, key)
}

fn from_environment(parameter: &dyn Fn(&str) -> Option<String>, path: &str, name: &str) -> Result<String, String> {
    if !path.is_empty() {
        return Err("an environment variable has no path".to_owned());
    }

    if let Some(pattern) = parameter("allowlist.pattern") {
        let allowed = Regex::new(&format!(r"\A(?:{pattern})\z"));
        if !allowed.map_err(|error| format!("allowlist.pattern is invalid: {error}"))?.is_match(name) {
            return Err("the provider's allowlist.pattern excludes this variable".to_owned());
        }
    }

    std::env::var(name).map_err(|_| "the environment variable is not set".to_owned())
}

fn from_file(parameter: &dyn Fn(&str) -> Option<String>, path: &str, key: &str) -> Result<String, String> {
    let content = read(Path::new(path), parameter)?;
    let entries = properties::parse(content).map_err(|error| format!("line {} of the file is invalid", error.line))?;
    let entry = entries.into_iter().rfind(|entry| entry.key == key);
    entry.map(|entry| entry.value).ok_or_else(|| "the file has no such property".to_owned())
}

fn from_directory(parameter: &dyn Fn(&str) -> Option<String>, path: &str, name: &str) -> Result<String, String> {
    if path.is_empty() || Path::new(name).file_name() != Some(name.as_ref()) {
        return Err("expected a directory and the name of a file in it".to_owned());
    }
    read(&Path::new(path).join(name), parameter)
}

/// Reads a file, unless it is outside the provider's `allowed.paths` (KIP-993).
fn read(path: &Path, parameter: &dyn Fn(&str) -> Option<String>) -> Result<String, String> {
    let unreadable = |error| format!("cannot read the file: {error}");
    let path = fs::canonicalize(path).map_err(unreadable)?;
    if let Some(list) = parameter("allowed.paths").filter(|list| !list.is_empty()) {
        let allowed: Vec<PathBuf> = list.split(',').filter_map(|it| fs::canonicalize(it.trim()).ok()).collect();
        if !allowed.iter().any(|allowed| path.starts_with(allowed)) {
            return Err("the file is outside the provider's allowed.paths".to_owned());
        }
    }

    // Reading a device or a pipe might never end.
    if path.is_file() { fs::read_to_string(path).map_err(unreadable) } else { Err("it is not a file".to_owned()) }
}

#[cfg(test)]
mod tests {
    use super::*;

    const KEY: &str = "listener.name.a.plain.sasl.jaas.config";

    #[test]
    fn placeholders_are_resolved_or_rejected() {
        let dir = tempfile::tempdir().unwrap();
        let [inside, outside] = ["inside", "outside"].map(|name| dir.path().join(name).display().to_string());
        for path in [&inside, &outside] {
            fs::create_dir(path).unwrap();
            fs::write(format!("{path}/secrets"), "a=hunter2 ${env:PATH}").unwrap();
        }
        std::os::unix::fs::symlink(format!("{outside}/secrets"), format!("{inside}/link")).unwrap();
        let declarations = [
            ("", "dir, env,file,strimzi,vault,none"),
            (".dir.class", CLASSES[0].0),
            (".dir.param.allowed.paths", &inside),
            (".env.class", CLASSES[1].0),
            (".env.param.allowlist.pattern", "CARGO_PKG_.*"),
            (".file.class", CLASSES[2].0),
            (".file.param.allowed.paths", &inside),
            (".strimzi.class", CLASSES[3].0),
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
