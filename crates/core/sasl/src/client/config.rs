//! A client's login, from the properties of the Java client or of librdkafka.

use std::collections::BTreeMap;
use std::fmt;
use std::path::PathBuf;

use super::scram::SaltedPasswordCache;
use crate::jaas::{self, Entry, Module};
use crate::properties::{Properties, Property, mechanism_names};
use crate::{Mechanism, SaslConfigError};

/// Every `sasl.*` property that [`ClientConfig`] understands.
pub const KEYS: &[&str] = &[
    "sasl.client.callback.handler.class",
    jaas::KEY,
    "sasl.login.callback.handler.class",
    "sasl.login.class",
    MECHANISM,
    MECHANISMS,
    CLIENT_ID[0],
    CLIENT_SECRET[0],
    CLIENT_ID[1],
    CLIENT_SECRET[1],
    EXTENSIONS,
    "sasl.oauthbearer.jwt.retriever.class",
    "sasl.oauthbearer.jwt.validator.class",
    METHOD,
    SCOPE,
    TOKEN_ENDPOINT,
    PASSWORD,
    USERNAME,
];

const MECHANISM: &str = "sasl.mechanism";
const MECHANISMS: &str = "sasl.mechanisms";
const USERNAME: &str = "sasl.username";
const PASSWORD: &str = "sasl.password";
const CLIENT_ID: [&str; 2] = ["sasl.oauthbearer.client.credentials.client.id", "sasl.oauthbearer.client.id"];
const CLIENT_SECRET: [&str; 2] =
    ["sasl.oauthbearer.client.credentials.client.secret", "sasl.oauthbearer.client.secret"];
const EXTENSIONS: &str = "sasl.oauthbearer.extensions";
const METHOD: &str = "sasl.oauthbearer.method";
const SCOPE: &str = "sasl.oauthbearer.scope";
const TOKEN_ENDPOINT: &str = "sasl.oauthbearer.token.endpoint.url";

/// How a client authenticates. `Debug` omits the secrets.
#[derive(Clone)]
pub struct ClientConfig {
    /// The mechanism to ask for in SaslHandshake.
    pub mechanism: Mechanism,
    /// A token source for OAUTHBEARER, and a password otherwise.
    pub login: Login,
    /// The extensions that OAUTHBEARER sends with the token (KIP-342).
    pub extensions: BTreeMap<String, String>,
    pub(super) salted_password: SaltedPasswordCache,
}

/// What a client proves its identity with.
#[derive(Clone, PartialEq, Eq)]
pub enum Login {
    /// For PLAIN and SCRAM.
    Password {
        /// The user's name.
        username: String,
        /// The user's password.
        password: String,
    },
    /// For OAUTHBEARER.
    Token(TokenSource),
}

/// Where a client gets its access token.
#[derive(Clone, PartialEq, Eq)]
pub enum TokenSource {
    /// A file that contains the token.
    File(PathBuf),
    /// The token itself, which cannot be renewed.
    Fixed(String),
    /// The client credentials grant (RFC 6749, section 4.4).
    ClientCredentials {
        /// The `http:` or `https:` URL of the token endpoint.
        url: String,
        /// The client's name at the provider.
        client_id: String,
        /// The client's password at the provider.
        client_secret: String,
        /// The scope to request.
        scope: Option<String>,
    },
}

impl ClientConfig {
    /// Creates a configuration without extensions. `login` must be a token for OAUTHBEARER, and a password otherwise.
    #[must_use]
    pub fn new(mechanism: Mechanism, login: Login) -> Self {
        Self { mechanism, login, extensions: BTreeMap::new(), salted_password: SaltedPasswordCache::default() }
    }

    /// Reads the properties in [`KEYS`] and ignores all others. A property overrides the JAAS option that has the same
    /// meaning.
    ///
    /// # Errors
    /// If a property is missing, invalid or not supported.
    pub fn from_properties(properties: &BTreeMap<String, String>) -> Result<Self, SaslConfigError> {
        let get = |key: &str| Property::get(properties, key);
        let mechanism = mechanism(properties)?;
        KEYS.iter().filter_map(|key| get(key)).try_for_each(Property::check_class)?;

        let sources = Sources { properties, jaas: get(jaas::KEY).map(Entry::from_property).transpose()? };
        let uses_token = mechanism == Mechanism::OAuthBearer;
        if sources.jaas.as_ref().is_some_and(|entry| (entry.module == Module::OAuthBearer) != uses_token) {
            return Err(SaslConfigError::new(jaas::KEY, format!("name the login module for {mechanism}")));
        }

        let (login, extensions) = if uses_token {
            (Login::Token(sources.token_source()?), sources.extensions()?)
        } else {
            let username = sources.required(&[USERNAME], "username")?;
            (Login::Password { username, password: sources.required(&[PASSWORD], "password")? }, BTreeMap::new())
        };
        Ok(Self { mechanism, login, extensions, salted_password: SaltedPasswordCache::default() })
    }
}

fn mechanism(properties: &Properties) -> Result<Mechanism, SaslConfigError> {
    let parse = |key| Property::get(properties, key).map(|it| it.mechanism(it.value)).transpose();
    match (parse(MECHANISM)?, parse(MECHANISMS)?) {
        (Some(one), Some(other)) if one != other => {
            Err(SaslConfigError::new(MECHANISMS, format!("differs from {MECHANISM}; remove one of them")))
        }
        (one, other) => one.or(other).ok_or_else(|| {
            SaslConfigError::new(MECHANISM, format!("is required with SASL; set it to {}", mechanism_names()))
        }),
    }
}

/// The two sources of login settings: properties and JAAS options.
struct Sources<'a> {
    properties: &'a Properties,
    jaas: Option<Entry>,
}

impl Sources<'_> {
    /// Returns the first of `keys` that is set, or else the JAAS `option`. The value is not trimmed, because a secret
    /// may start or end with a space.
    fn optional(&self, keys: &[&str], option: &str) -> Option<String> {
        let option = self.jaas.as_ref().and_then(|entry| entry.options.get(option));
        keys.iter().filter_map(|key| self.properties.get(*key)).chain(option).find(|value| !value.is_empty()).cloned()
    }

    fn required(&self, keys: &[&str], option: &str) -> Result<String, SaslConfigError> {
        self.optional(keys, option).ok_or_else(|| {
            let message = format!("the login has no {option}; set that JAAS option, or {}", keys.join(" or "));
            SaslConfigError::new(jaas::KEY, message)
        })
    }

    fn token_source(&self) -> Result<TokenSource, SaslConfigError> {
        if let Some(method) = Property::get(self.properties, METHOD).filter(|it| !it.value.eq_ignore_ascii_case("oidc"))
        {
            return Err(method.error("must be oidc, because unsecured tokens and callbacks are not supported"));
        }

        let url = Property::get(self.properties, TOKEN_ENDPOINT).map_or("", |url| url.value);
        match url.split_once(':') {
            Some(("http" | "https", _)) => Ok(TokenSource::ClientCredentials {
                url: url.to_owned(),
                client_id: self.required(&CLIENT_ID, "clientId")?,
                client_secret: self.required(&CLIENT_SECRET, "clientSecret")?,
                scope: self.optional(&[SCOPE], "scope"),
            }),
            Some(("file", path)) => {
                let local = ["//localhost", "//"].iter().find_map(|authority| path.strip_prefix(authority));
                Ok(TokenSource::File(local.unwrap_or(path).into()))
            }
            _ => Err(SaslConfigError::new(
                TOKEN_ENDPOINT,
                "must be the https: or http: URL of the provider's token endpoint, or the file: URL of a token",
            )),
        }
    }

    fn extensions(&self) -> Result<BTreeMap<String, String>, SaslConfigError> {
        let options = self.jaas.iter().flat_map(|entry| entry.options_with_prefix("extension_"));
        let items = Property::get(self.properties, EXTENSIONS).into_iter().flat_map(Property::list);
        let items = items.map(|item| (EXTENSIONS, item.split_once('=').unwrap_or_default()));

        let check = |(key, (name, value)): (&str, (&str, &str))| {
            let is_name = !name.is_empty() && name != "auth" && name.bytes().all(|byte| byte.is_ascii_alphabetic());
            let is_value =
                !value.is_empty() && value.bytes().all(|it| matches!(it, b' '..=b'~' | b'\t' | b'\r' | b'\n'));
            let message = "extension names must be alphabetic and not `auth`, and values must be printable ASCII";
            (is_name && is_value).then(|| (name.into(), value.into())).ok_or_else(|| SaslConfigError::new(key, message))
        };
        options.map(|option| (jaas::KEY, option)).chain(items).map(check).collect()
    }
}

impl fmt::Debug for ClientConfig {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        let mut fields = f.debug_struct("ClientConfig");
        fields.field("mechanism", &self.mechanism).field("login", &self.login).finish_non_exhaustive()
    }
}

impl fmt::Debug for Login {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        match self {
            Self::Password { username, .. } => {
                f.debug_struct("Password").field("username", username).finish_non_exhaustive()
            }
            Self::Token(source) => f.debug_tuple("Token").field(source).finish(),
        }
    }
}

impl fmt::Debug for TokenSource {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        match self {
            Self::File(path) => f.debug_tuple("File").field(path).finish(),
            Self::Fixed(_) => f.debug_tuple("Fixed").finish_non_exhaustive(),
            Self::ClientCredentials { client_id, .. } => {
                f.debug_struct("ClientCredentials").field("client_id", client_id).finish_non_exhaustive()
            }
        }
    }
}
