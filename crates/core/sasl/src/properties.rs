//! Access to `sasl.*` properties, and the checks that clients and servers share.

use std::collections::BTreeMap;
use std::str::FromStr;

use crate::Mechanism;

pub(crate) type Properties = BTreeMap<String, String>;

const MSK_ADVICE: &str = "log in to Amazon MSK with SCRAM-SHA-512 or a certificate. MSK Serverless allows only IAM, so \
                          Ottla cannot connect to it";

const OAUTH_PACKAGE: &str = "org.apache.kafka.common.security.oauthbearer.";
const LOGIN_HANDLERS: &[&str] = &["OAuthBearerLoginCallbackHandler", "secured.OAuthBearerLoginCallbackHandler"];

/// The properties that name a Java class, each with the classes in [`OAUTH_PACKAGE`] whose behavior is built in.
const CLASSES: &[(&str, &[&str])] = &[
    ("sasl.client.callback.handler.class", &[]),
    ("sasl.login.callback.handler.class", LOGIN_HANDLERS),
    ("sasl.login.class", &[]),
    (
        "sasl.oauthbearer.jwt.retriever.class",
        &["DefaultJwtRetriever", "ClientCredentialsJwtRetriever", "FileJwtRetriever"],
    ),
    ("sasl.oauthbearer.jwt.validator.class", &["DefaultJwtValidator", "BrokerJwtValidator", "ClientJwtValidator"]),
    (
        "sasl.server.callback.handler.class",
        &["OAuthBearerValidatorCallbackHandler", "secured.OAuthBearerValidatorCallbackHandler"],
    ),
];

/// A SASL property that is missing, invalid or not supported. It never contains a secret.
#[derive(Debug, Clone, PartialEq, Eq, thiserror::Error)]
#[error("{key}: {message}")]
pub struct SaslConfigError {
    /// The property at fault.
    pub key: String,
    /// What is wrong, and what to do about it.
    pub message: String,
}

impl SaslConfigError {
    pub(crate) fn new(key: &str, message: impl Into<String>) -> Self {
        Self { key: key.to_owned(), message: message.into() }
    }
}

/// A property whose value is not blank.
#[derive(Clone, Copy)]
pub(crate) struct Property<'a> {
    pub(crate) key: &'a str,
    pub(crate) value: &'a str,
}

impl<'a> Property<'a> {
    pub(crate) fn get(properties: &'a Properties, key: &str) -> Option<Self> {
        let (key, value) = properties.get_key_value(key)?;
        let value = value.trim();
        (!value.is_empty()).then_some(Self { key, value })
    }

    /// Looks up `key`, preferring its variant with the mechanism's prefix, such as `plain.sasl.jaas.config`.
    pub(crate) fn of_mechanism(properties: &'a Properties, mechanism: Mechanism, key: &str) -> Option<Self> {
        let prefixed = format!("{}.{key}", mechanism.name().to_ascii_lowercase());
        Self::get(properties, &prefixed).or_else(|| Self::get(properties, key))
    }

    pub(crate) fn error(self, message: impl Into<String>) -> SaslConfigError {
        SaslConfigError::new(self.key, message)
    }

    pub(crate) fn list(self) -> impl Iterator<Item = &'a str> {
        self.value.split(',').map(str::trim).filter(|item| !item.is_empty())
    }

    /// Parses a number or a Boolean. `expected` completes the sentence "must be ...".
    pub(crate) fn parse<T: FromStr>(self, expected: &str) -> Result<T, SaslConfigError> {
        self.value.to_ascii_lowercase().parse().map_err(|_| self.error(format!("must be {expected}")))
    }

    /// Parses `name`, which is the value or one of its items.
    pub(crate) fn mechanism(self, name: &str) -> Result<Mechanism, SaslConfigError> {
        let name = name.to_ascii_uppercase();
        if name == "AWS_MSK_IAM" {
            return Err(self.error(format!("{name} is not supported; {MSK_ADVICE}")));
        }

        Mechanism::from_name(&name).ok_or_else(|| {
            let name = if name == "GSSAPI" { "GSSAPI (Kerberos)" } else { &name };
            self.error(format!("{name} is not supported; use {}", mechanism_names()))
        })
    }

    /// Returns the key without a mechanism's prefix.
    pub(crate) fn unprefixed_key(self) -> &'a str {
        self.key.split_once('.').map(|(_, rest)| rest).filter(|rest| rest.starts_with("sasl.")).unwrap_or(self.key)
    }

    /// Rejects a property that names a Java class, unless the behavior of that class is built in.
    pub(crate) fn check_class(self) -> Result<(), SaslConfigError> {
        let Some((_, built_in)) = CLASSES.iter().find(|(key, _)| *key == self.unprefixed_key()) else { return Ok(()) };
        if built_in.iter().any(|class| is_class(self.value, &format!("{OAUTH_PACKAGE}{class}"))) {
            return Ok(());
        }

        // MSK's IAM library also offers its login as OAUTHBEARER.
        if self.value.contains("software.amazon.msk.auth.iam.") {
            return Err(self.error(format!("Ottla cannot load the Java class {}; {MSK_ADVICE}", self.value)));
        }

        Err(self.error(format!(
            "Ottla cannot load the Java class {}; remove the property to use the built-in {}",
            self.value,
            mechanism_names()
        )))
    }
}

/// Returns whether `name` is `class`, or a copy of it that was shaded into another package.
pub(crate) fn is_class(name: &str, class: &str) -> bool {
    name.strip_suffix(class).is_some_and(|prefix| prefix.is_empty() || prefix.ends_with('.'))
}

pub(crate) fn mechanism_names() -> String {
    let [others @ .., last] = Mechanism::ALL.map(Mechanism::name);
    format!("{} or {last}", others.join(", "))
}
