//! The broker properties that `--secure` stands for.

use std::path::Path;

use anyhow::ensure;
use ottla_access::SecurityProtocol;
use ottla_config::broker;
use ottla_operations::access::AdminFiles;
use ottla_server::config::{NodeConfig, Origin, Properties, STANDARD_AUTHORIZER, Sources};

use super::bundle::Bundle;
use super::credentials::Credentials;
use super::files::{AUTHORITY, KEY_STORE};
use super::{ADMIN_USER, NODE_USER};

const FLAG: Origin = Origin::Flag("--secure");
const ADVICE: &str = "remove it, or configure security without --secure (see `ottla docs reference/security`)";
/// An optional listener for the clients that reach the node at another address.
const EXTERNAL: &str = "EXTERNAL";
const LISTENER_NAMES: [&str; 3] = ["SASL_SSL", "CONTROLLER", EXTERNAL];
const LISTENER_PREFIXES: [&str; 2] = ["listener.name.sasl_ssl.", "listener.name.controller."];
const MECHANISMS: &str = "SCRAM-SHA-512,SCRAM-SHA-256,PLAIN";
const BOOTSTRAP_CREDENTIALS: &str = broker::OTTLA_SASL_SCRAM_BOOTSTRAP_CREDENTIALS.name;

/// The operator may also set these properties explicitly, but only to the same values.
const FIXED: [(&str, &str); 8] = [
    (broker::LISTENER_SECURITY_PROTOCOL_MAP.name, "SASL_SSL:SASL_SSL,CONTROLLER:SASL_SSL"),
    (broker::INTER_BROKER_LISTENER_NAME.name, "SASL_SSL"),
    (broker::CONTROLLER_LISTENER_NAMES.name, "CONTROLLER"),
    (broker::SASL_ENABLED_MECHANISMS.name, MECHANISMS),
    ("listener.name.controller.sasl.enabled.mechanisms", "PLAIN"),
    (broker::SASL_MECHANISM_INTER_BROKER_PROTOCOL.name, "PLAIN"),
    (broker::SASL_MECHANISM_CONTROLLER_PROTOCOL.name, "PLAIN"),
    (broker::AUTHORIZER_CLASS_NAME.name, STANDARD_AUTHORIZER),
];

/// Adds the properties that do not depend on the credentials.
///
/// # Errors
/// One message for each setting that conflicts with `--secure`. The messages contain no values.
pub(crate) fn enable(sources: &mut Sources) -> Result<(), Vec<String>> {
    let conflicts = sources.iter().filter_map(|(key, entry)| {
        Some(format!("{}: {key}: {}; {ADVICE}", entry.origin, conflict(key, &entry.value)?))
    });
    let errors: Vec<String> = conflicts.collect();
    if !errors.is_empty() {
        return Err(errors);
    }

    for (key, value) in FIXED {
        sources.put(key, value, FLAG);
    }

    let listeners = sources.get(broker::LISTENERS.name);
    if listeners.is_some_and(|it| it.value.to_uppercase().contains(&format!("{EXTERNAL}://"))) {
        let (key, protocols) = FIXED[0];
        sources.put(key, format!("{protocols},{EXTERNAL}:SASL_SSL"), FLAG);
    }

    // Naming an identity provider adds its tokens to the ways of logging in. The controller listener has its own list.
    if sources.get(broker::SASL_OAUTHBEARER_JWKS_ENDPOINT_URL.name).is_some_and(|url| !url.value.is_empty()) {
        sources.put(broker::SASL_ENABLED_MECHANISMS.name, format!("{MECHANISMS},OAUTHBEARER"), FLAG);
    }

    let is_broker = sources.get(broker::PROCESS_ROLES.name).is_none_or(|roles| roles.value.contains("broker"));
    if is_broker && sources.get(broker::LISTENERS.name).is_none() {
        // The same addresses as without --secure.
        let host = if sources.get(broker::ADVERTISED_LISTENERS.name).is_some() { "" } else { "localhost" };
        sources.put(broker::LISTENERS.name, format!("SASL_SSL://{host}:9092"), FLAG);
    }

    let own = format!("User:{NODE_USER};User:{ADMIN_USER}");
    match sources.take(broker::SUPER_USERS.name).filter(|configured| !configured.value.is_empty()) {
        Some(configured) => {
            sources.put(broker::SUPER_USERS.name, format!("{own};{}", configured.value), configured.origin)
        }
        None => sources.put(broker::SUPER_USERS.name, own, FLAG),
    };

    Ok(())
}

/// Returns why the operator cannot combine a setting with `--secure`.
fn conflict(key: &str, value: &str) -> Option<String> {
    if let Some((_, fixed)) = FIXED.iter().find(|(name, _)| *name == key) {
        return (*fixed != value).then(|| format!("--secure sets this property to {fixed}"));
    }

    if matches!(key, "listeners" | "advertised.listeners") {
        let mut names = value.split(',').filter_map(|listener| Some(listener.split_once("://")?.0.trim()));
        let other = names.find(|name| !LISTENER_NAMES.iter().any(|known| known.eq_ignore_ascii_case(name)))?;
        return Some(format!("--secure allows only listeners named {}, not {other}", LISTENER_NAMES.join(", ")));
    }

    // Strip only the prefixes of the listeners that `--secure` manages. The operator may still configure other
    // listeners, for example to use a public certificate on the HTTP port.
    let name = LISTENER_PREFIXES.iter().find_map(|prefix| key.strip_prefix(prefix)).unwrap_or(key);
    let name = name.strip_prefix("plain.").unwrap_or(name);
    let is_managed = ["ssl.keystore.", "ssl.truststore."].iter().any(|prefix| name.starts_with(prefix))
        || matches!(name, "ssl.key.password" | "sasl.jaas.config" | "sasl.enabled.mechanisms")
        || matches!(name, "security.inter.broker.protocol" | BOOTSTRAP_CREDENTIALS);
    is_managed.then(|| "--secure manages this setting".to_owned())
}

/// Fails unless the HTTP and registry listeners both use `SASL_SSL`.
pub(super) fn check_http(node: &NodeConfig) -> anyhow::Result<()> {
    for (name, endpoint) in [("http", &node.security.http), ("registry", &node.security.registry)] {
        ensure!(
            endpoint.protocol == SecurityProtocol::SaslSsl,
            "ottla.{name}.security.protocol: --secure requires SASL_SSL; {ADVICE}"
        );
    }
    Ok(())
}

/// Adds the properties that name the files in `dir` or contain passwords.
pub(super) fn add_credentials(sources: &mut Sources, dir: &Path, credentials: &Credentials) {
    for (key, value) in key_store(dir).into_iter().chain(trust_store(dir)) {
        sources.put(key, value, FLAG);
    }

    for (key, value) in logins(&credentials.bundle) {
        sources.put(&key, value, FLAG);
    }

    // Always set `BOOTSTRAP_CREDENTIALS`, because a controller protects the last SCRAM user from deletion only while
    // this property is set. The value is empty if the node does not have the admin's password.
    let entries = credentials.admin_password.iter().flat_map(|password| {
        let password = AdminFiles::quote(password);
        [512, 256].map(|bits| format!("SCRAM-SHA-{bits}=[name={ADMIN_USER},password={password}]"))
    });
    sources.put(BOOTSTRAP_CREDENTIALS, Vec::from_iter(entries).join(";"), FLAG);
}

/// Returns the properties with which nodes log in to each other.
pub(super) fn logins(bundle: &Bundle) -> Properties {
    let password = &bundle.current.node_password;
    let mut jaas = format!("{} user_{NODE_USER}=\"{password}\"", own_login(bundle));
    if let Some(other) = &bundle.other {
        jaas = format!("{jaas} alternate_user_{NODE_USER}=\"{}\"", other.node_password);
    }

    LISTENER_PREFIXES.iter().map(|prefix| (format!("{prefix}plain.sasl.jaas.config"), format!("{jaas};"))).collect()
}

/// Returns the settings of a client that logs in as a node.
pub(super) fn node_client(dir: &Path, bundle: &Bundle, bootstrap: &str) -> Vec<(String, String)> {
    let login = [
        ("bootstrap.servers", bootstrap.to_owned()),
        ("security.protocol", "SASL_SSL".to_owned()),
        ("sasl.mechanism", "PLAIN".to_owned()),
        (broker::SASL_JAAS_CONFIG.name, own_login(bundle) + ";"),
    ];
    login.into_iter().chain(trust_store(dir)).map(|(key, value)| (key.to_owned(), value)).collect()
}

fn own_login(bundle: &Bundle) -> String {
    format!(
        "org.apache.kafka.common.security.plain.PlainLoginModule required username=\"{NODE_USER}\" password=\"{}\"",
        bundle.current.node_password
    )
}

pub(super) fn key_store(dir: &Path) -> [(&'static str, String); 2] {
    [
        (broker::SSL_KEYSTORE_TYPE.name, "PEM".to_owned()),
        (broker::SSL_KEYSTORE_LOCATION.name, dir.join(KEY_STORE).display().to_string()),
    ]
}

pub(super) fn trust_store(dir: &Path) -> [(&'static str, String); 2] {
    [
        (broker::SSL_TRUSTSTORE_TYPE.name, "PEM".to_owned()),
        (broker::SSL_TRUSTSTORE_LOCATION.name, dir.join(AUTHORITY).display().to_string()),
    ]
}

#[cfg(test)]
mod tests {
    use ottla_server::config::resolve;

    use super::*;
    use crate::secure::bundle::Secrets;

    fn credentials(admin_password: Option<&str>) -> Credentials {
        let mut secrets = Secrets::generate(None).unwrap();
        secrets.node_password = "n".into();
        Credentials { bundle: Bundle::new(secrets), admin_password: admin_password.map(str::to_owned) }
    }

    fn enabled(settings: &[(&str, &str)]) -> Result<Sources, Vec<String>> {
        let mut sources = Sources::default();
        for (key, value) in settings {
            sources.put(key, *value, Origin::Set);
        }
        enable(&mut sources).map(|()| sources)
    }

    #[test]
    fn generated_properties_are_valid_and_keep_other_settings() {
        let mut sources = enabled(&[("super.users", "User:ann"), ("advertised.listeners", "SASL_SSL://a:1")]).unwrap();
        add_credentials(&mut sources, Path::new("/security"), &credentials(Some("a")));
        assert_eq!(sources.get("super.users").unwrap().value, "User:ottla-node;User:admin;User:ann");
        let settings = resolve(&sources).unwrap();
        assert_eq!(settings.warnings, [""; 0]);
        assert_eq!(settings.node.listeners[0].to_string(), "SASL_SSL://:9092");
        assert!(settings.node.security.authorizer.is_some() && check_http(&settings.node).is_ok());
        assert!(settings.node.controller_client_properties()["sasl.jaas.config"].contains("password=\"n\""));
    }

    #[test]
    fn joined_node_also_prevents_deletion_of_the_last_user() {
        let mut sources = enabled(&[]).unwrap();
        add_credentials(&mut sources, Path::new("/security"), &credentials(None));
        assert!(resolve(&sources).unwrap().node.security.uses_bootstrap_credentials);
    }

    #[test]
    fn conflicting_settings_are_named_without_their_values() {
        for (key, value) in [
            ("listeners", "SASL_SSL://:1,PLAINTEXT://hidden:2"),
            ("authorizer.class.name", "hidden"),
            ("ssl.keystore.password", "hidden"),
            ("listener.name.controller.plain.sasl.jaas.config", "hidden"),
            ("listener.name.sasl_ssl.sasl.enabled.mechanisms", "hidden"),
        ] {
            let errors = enabled(&[(key, value)]).unwrap_err();
            assert!(errors[0].starts_with(&format!("--set: {key}: ")) && !errors[0].contains("hidden"), "{errors:?}");
        }
        assert!(enabled(&[FIXED[1], ("listener.name.http.ssl.keystore.location", "/public.pem")]).is_ok());
        let open_http = enabled(&[("ottla.http.security.protocol", "PLAINTEXT")]).unwrap();
        assert!(check_http(&resolve(&open_http).unwrap().node).is_err());
    }
}
