//! The users, certificates and JAAS entries that Bitnami's Kafka image derives from its environment variables.
//!
//! As in version 4.3 of that image, no password has a default. Older versions used a well-known one.

use std::collections::BTreeMap;
use std::path::{Path, PathBuf};

use ottla_collections::OrdMap;
use ottla_engine::config::prefixed;
use ottla_sasl::{Mechanism, jaas};

use super::jaas::{FILE_KEY, key as jaas_key};
use super::sources::{Origin, Sources};

/// The prefix of the variables that set a property.
pub(super) const PREFIX: &str = "KAFKA_CFG_";
/// The image's other variables, except `KAFKA_TLS_*`. Each can also be read from the file that `NAME_FILE` names.
const VARIABLES: [&str; 11] = [
    "KAFKA_CERTIFICATE_PASSWORD",
    CLIENT_PASSWORDS,
    CLIENT_USERS,
    "KAFKA_CLUSTER_ID",
    "KAFKA_CONTROLLER_PASSWORD",
    "KAFKA_CONTROLLER_USER",
    "KAFKA_INTER_BROKER_PASSWORD",
    "KAFKA_INTER_BROKER_USER",
    "KAFKA_KRAFT_CLUSTER_ID",
    "KAFKA_MOUNTED_CONF_DIR",
    "KAFKA_TLS_TRUSTSTORE_FILE",
];
const CLIENT_USERS: &str = "KAFKA_CLIENT_USERS";
const CLIENT_PASSWORDS: &str = "KAFKA_CLIENT_PASSWORDS";
const MECHANISMS: &str = "sasl.enabled.mechanisms";
const INTER_BROKER_MECHANISM: &str = "sasl.mechanism.inter.broker.protocol";
const CONTROLLER_MECHANISM: &str = "sasl.mechanism.controller.protocol";
const ORIGIN: Origin = Origin::Flag("a default of Bitnami's image");
const CONFIG_DIR: &str = "/opt/bitnami/kafka/config";
const JAAS_FILE: &str = "kafka_jaas.conf";
/// The image's volume.
pub(super) const DATA_DIR: &str = "/bitnami/kafka/data";

/// A user's name and password.
type Login = (String, String);

/// Returns whether `name` is one of the image's variables that do not name a property.
pub(super) fn is_variable(name: &str) -> bool {
    let is_listed = |name: &str| VARIABLES.contains(&name);
    let is_tls = name.starts_with("KAFKA_TLS_") && (name.contains("_CLIENT_AUTH") || name.contains("_TLS_TYPE"));
    is_tls || is_listed(name) || name.strip_suffix("_FILE").is_some_and(is_listed)
}

/// Restores the `_` and `-` that a variable's name cannot express.
pub(super) fn property_name(key: &str) -> String {
    key.replace("sasl.ssl.", "sasl_ssl.")
        .replace("sasl.plaintext.", "sasl_plaintext.")
        .replace("scram.sha.", "scram-sha-")
}

/// Adds what the image generates, for the properties that no source sets.
///
/// # Errors
/// A file is unreadable or would be ignored, or a password is missing.
pub(super) fn apply_defaults(sources: &mut Sources, variables: &BTreeMap<String, String>) -> Result<(), String> {
    let mut image = Image { sources, variables: variables.clone() };
    for (name, path) in variables.iter().filter(|(name, _)| !VARIABLES.contains(&name.as_str())) {
        if let Some(target) = name.strip_suffix("_FILE") {
            image.variables.insert(target.to_owned(), read(Path::new(path)).map_err(|it| format!("{name}: {it}"))?);
        }
    }

    if let Some(id) = image.variable("KAFKA_CLUSTER_ID").or_else(|| image.variable("KAFKA_KRAFT_CLUSTER_ID")) {
        image.default("ottla.cluster.id", id);
    }

    let file = image.config_file("server.properties");
    if file.exists() && !image.sources.iter().any(|(_, entry)| matches!(entry.origin, Origin::File(..))) {
        return Err(format!("Bitnami's image would read {}; pass it with --config, or remove it", file.display()));
    }

    image.apply_tls()?;
    image.apply_sasl()
}

struct Image<'a> {
    sources: &'a mut Sources,
    variables: BTreeMap<String, String>,
}

impl Image<'_> {
    fn apply_tls(&mut self) -> Result<(), String> {
        let listeners = self.listeners(|protocol| protocol.ends_with("SSL"));
        if !listeners.iter().any(|name| self.is_used(name)) {
            return Ok(());
        }

        for name in listeners {
            if let Some(value) = self.variable(&format!("KAFKA_TLS_{name}_CLIENT_AUTH")) {
                self.default(&prefixed(&name, "ssl.client.auth"), value);
            }
        }

        self.default("ssl.client.auth", self.variable("KAFKA_TLS_CLIENT_AUTH").unwrap_or_else(|| "required".into()));
        if let Some(password) = self.variable("KAFKA_CERTIFICATE_PASSWORD") {
            for key in ["ssl.key.password", "ssl.keystore.password", "ssl.truststore.password"] {
                self.default(key, password.clone());
            }
        }

        let is_pem = self.variable("KAFKA_TLS_TYPE").is_some_and(|format| format.eq_ignore_ascii_case("PEM"));
        let [key, chain, key_store, trust_store] =
            ["keystore.key", "keystore.pem", "keystore.jks", if is_pem { "truststore.pem" } else { "truststore.jks" }]
                .map(|name| self.config_file(&format!("certs/kafka.{name}")));
        if self.property("ssl.truststore.certificates").is_none() {
            let path = self.variable("KAFKA_TLS_TRUSTSTORE_FILE").unwrap_or_else(|| trust_store.display().to_string());
            self.default("ssl.truststore.location", path);
        }

        if self.property("ssl.keystore.location").or(self.property("ssl.keystore.key")).is_some() {
            return Ok(());
        }

        if is_pem {
            self.default("ssl.keystore.key", read(&key)?);
            self.default("ssl.keystore.certificate.chain", read(&chain)?);
        } else {
            self.default("ssl.keystore.location", key_store.display().to_string());
        }

        Ok(())
    }

    fn apply_sasl(&mut self) -> Result<(), String> {
        let mut listeners = self.listeners(|protocol| protocol.starts_with("SASL"));
        listeners.retain(|name| self.is_used(name));

        if listeners.is_empty() {
            return Ok(());
        }

        self.default(MECHANISMS, "PLAIN,SCRAM-SHA-256,SCRAM-SHA-512".to_owned());

        let enabled = self.mechanisms(MECHANISMS);
        let clients = self.clients()?;
        let jaas_file = self.config_file(JAAS_FILE);

        // Older images copy or generate the file that `KAFKA_OPTS` names.
        if self.property(FILE_KEY).is_none_or(|path| Path::new(&path) == Path::new(CONFIG_DIR).join(JAAS_FILE)) {
            let path = if jaas_file.exists() { jaas_file.display().to_string() } else { String::new() };
            self.sources.put(FILE_KEY, path, ORIGIN);
        }

        let mut scram_users: OrdMap<_, _> = OrdMap::new();
        for (mechanism, (user, password)) in
            enabled.iter().flat_map(|mechanism| clients.iter().map(move |login| (mechanism, login)))
        {
            scram_users.insert((*mechanism, user.clone()), password.clone());
        }

        for name in listeners {
            let mut mechanisms = enabled.clone();
            let mut users = clients.clone();
            let mut own = None;
            if self.is_inter_broker(&name) {
                own = Some(("KAFKA_INTER_BROKER", "user", INTER_BROKER_MECHANISM));
            } else if self.is_controller(&name) {
                own = Some(("KAFKA_CONTROLLER", "controller_user", CONTROLLER_MECHANISM));
                mechanisms = self.mechanisms(CONTROLLER_MECHANISM);
                users = Vec::new();
                self.default(&prefixed(&name, MECHANISMS), self.property(CONTROLLER_MECHANISM).unwrap_or_default());
            }

            let mut login = None;
            if let Some((prefix, default_user, mechanism_key)) = own {
                let user = self.variable(&format!("{prefix}_USER")).unwrap_or_else(|| default_user.to_owned());
                let used = self.mechanisms(mechanism_key);
                let is_set = |it: &Mechanism| self.sources.get(&jaas_key(&name, *it)).is_some();
                if let Some(password) = self.variable(&format!("{prefix}_PASSWORD")) {
                    scram_users.extend(used.iter().map(|mechanism| ((*mechanism, user.clone()), password.clone())));
                    login = Some((user, password));
                } else if !used.iter().all(is_set) && self.property(FILE_KEY).is_none_or(|path| path.is_empty()) {
                    return Err(format!("the listener {name} uses SASL; set {prefix}_PASSWORD, which has no default"));
                }
            }

            for mechanism in mechanisms.into_iter().filter(|it| *it != Mechanism::OAuthBearer && !jaas_file.exists()) {
                if let Some(config) = jaas_config(mechanism, login.as_ref(), &users) {
                    self.default(&jaas_key(&name, mechanism), config);
                }
            }
        }

        scram_users.retain(|(mechanism, _), _| matches!(mechanism, Mechanism::Scram(_)));

        let entries = scram_users.iter().map(|((mechanism, user), password)| {
            format!("{mechanism}=[name={},password={}]", jaas::quote(user), jaas::quote(password))
        });
        if !scram_users.is_empty() {
            self.default("ottla.sasl.scram.bootstrap.credentials", entries.collect::<Vec<_>>().join(";"));
        }

        Ok(())
    }

    fn clients(&self) -> Result<Vec<Login>, String> {
        let list = |name| Vec::from_iter(self.variable(name).iter().flat_map(|list| split(list, ",; \t\n")));
        let mut users = list(CLIENT_USERS);
        let passwords = list(CLIENT_PASSWORDS);
        if users.is_empty() && !passwords.is_empty() {
            users.push("user".to_owned());
        }

        if users.len() != passwords.len() {
            return Err(format!("{CLIENT_PASSWORDS} must have one password for each user in {CLIENT_USERS}"));
        }

        Ok(users.into_iter().zip(passwords).collect())
    }

    /// Returns the names of the listeners whose protocol matches.
    fn listeners(&self, matches: impl Fn(&str) -> bool) -> Vec<String> {
        let default = "SSL:SSL,SASL_PLAINTEXT:SASL_PLAINTEXT,SASL_SSL:SASL_SSL";
        let map = self.property("listener.security.protocol.map").unwrap_or_else(|| default.into()).to_uppercase();
        let pairs = map.split(',').filter_map(|entry| entry.split_once(':'));
        pairs.filter(|(_, protocol)| matches(protocol.trim())).map(|(name, _)| name.trim().to_owned()).collect()
    }

    /// Returns whether the node binds the listener, or connects to it.
    fn is_used(&self, name: &str) -> bool {
        let is_bound = self
            .names("listeners")
            .iter()
            .any(|listener| listener.split_once("://").is_some_and(|parts| parts.0 == name));
        is_bound || self.is_controller(name)
    }

    fn is_inter_broker(&self, name: &str) -> bool {
        let configured =
            self.property("inter.broker.listener.name").or(self.property("security.inter.broker.protocol"));
        configured.as_deref().unwrap_or("INTERNAL").eq_ignore_ascii_case(name)
    }

    fn is_controller(&self, name: &str) -> bool {
        let names = self.names("controller.listener.names");
        names.iter().any(|it| it == name) || (names.is_empty() && name == "CONTROLLER")
    }

    fn mechanisms(&self, key: &str) -> Vec<Mechanism> {
        self.names(key).iter().filter_map(|name| Mechanism::from_name(name)).collect()
    }

    /// Returns the items of a property, in upper case.
    fn names(&self, key: &str) -> Vec<String> {
        split(&self.property(key).unwrap_or_default().to_uppercase(), ", ")
    }

    /// Returns the path of a file in the mounted configuration directory if it is there, or else in the image's own.
    fn config_file(&self, name: &str) -> PathBuf {
        let mounted = self.variable("KAFKA_MOUNTED_CONF_DIR").unwrap_or_else(|| "/bitnami/kafka/config".into());
        let mounted = Path::new(&mounted).join(name);
        if mounted.exists() { mounted } else { Path::new(CONFIG_DIR).join(name) }
    }

    fn variable(&self, name: &str) -> Option<String> {
        self.variables.get(name).filter(|value| !value.is_empty()).cloned()
    }

    fn property(&self, key: &str) -> Option<String> {
        self.sources.get(key).map(|entry| entry.value.trim().to_owned()).filter(|value| !value.is_empty())
    }

    fn default(&mut self, key: &str, value: String) {
        if self.sources.get(key).is_none() {
            self.sources.put(key, value, ORIGIN);
        }
    }
}

/// Returns `None` if there is nothing to configure, which leaves the mechanism to a JAAS file.
fn jaas_config(mechanism: Mechanism, own: Option<&Login>, clients: &[Login]) -> Option<String> {
    let login =
        own.into_iter().flat_map(|(user, password)| [("username".to_owned(), user), ("password".into(), password)]);
    let mut options: Vec<_> = login.collect();
    if mechanism == Mechanism::Plain {
        options.extend(clients.iter().chain(own).map(|(user, password)| (format!("user_{user}"), password)));
    }

    (!options.is_empty())
        .then(|| jaas::config(mechanism, options.iter().map(|(name, value)| (&**name, value.as_str()))))
}

fn split(list: &str, separators: &str) -> Vec<String> {
    list.split(|it| separators.contains(it)).filter(|item| !item.is_empty()).map(str::to_owned).collect()
}

fn read(path: &Path) -> Result<String, String> {
    let content =
        ottla_input::read_text_file(path).map_err(|error| format!("cannot read {}: {error}", path.display()))?;
    Ok(content.trim_end_matches(['\r', '\n']).to_owned())
}
