//! Derives a client's principal and address from its own settings, for brokers that do not report them.

use std::net::IpAddr;

use base64::Engine as _;
use base64::engine::general_purpose::URL_SAFE_NO_PAD;
use ottla_client::access::Principal;
use ottla_client::admin::{BrokerDescription, ConfigEntry};
use ottla_client::{Address, Admin, Connector};
use ottla_config::broker;
use ottla_sasl::client::Login;
use ottla_tls::{MappingRules, subject_name};
use serde_json::Value;

use crate::broker_settings::value_of;

/// Returns whether `admin` can no longer connect once the password of `user` is changed or deleted.
#[must_use]
pub fn logs_in_with_password_of(admin: &Admin, user: &str) -> bool {
    let login = admin.connector().sasl().map(|sasl| &sasl.login);
    matches!(login, Some(Login::Password { username, .. }) if username == user)
}

/// Returns the principal that Kafka's default principal builder assigns on a broker with these `configs`.
pub(super) async fn principal(connector: &Connector, configs: &[ConfigEntry]) -> Principal {
    let name = match connector.sasl().map(|sasl| &sasl.login) {
        Some(Login::Password { username, .. }) => Some(username.clone()),
        Some(Login::Token(_)) => token_subject(connector, configs).await,
        None => certificate_subject(connector, configs),
    };
    name.as_deref().map_or_else(Principal::anonymous, Principal::user)
}

/// Returns the local address of a connection to `broker`. Behind a NAT or a proxy, the broker sees another one.
pub(super) async fn local_address(connector: &Connector, broker: &BrokerDescription) -> Option<IpAddr> {
    let address = Address { host: broker.host.as_str().into(), port: broker.port.try_into().ok()? };
    let stream = connector.connect(&address).await.ok()?;
    Some(stream.local_addr().ok()?.ip())
}

async fn token_subject(connector: &Connector, configs: &[ConfigEntry]) -> Option<String> {
    let header = connector.http_authorization().await.ok()??;
    let payload = URL_SAFE_NO_PAD.decode(header.split('.').nth(1)?).ok()?;
    let claims: Value = serde_json::from_slice(&payload).ok()?;

    let claim = value_of(configs, broker::SASL_OAUTHBEARER_SUB_CLAIM_NAME.name).unwrap_or("sub");
    Some(claims[claim].as_str()?.to_owned())
}

fn certificate_subject(connector: &Connector, configs: &[ConfigEntry]) -> Option<String> {
    let identity = connector.tls()?.config().client_auth_cert_resolver.resolve(&[], &[])?;
    let subject = subject_name(identity.cert.first()?).ok()?;

    let rules = value_of(configs, broker::SSL_PRINCIPAL_MAPPING_RULES.name).unwrap_or("DEFAULT");
    Some(MappingRules::parse(rules).and_then(|rules| rules.apply(&subject)).unwrap_or(subject))
}
