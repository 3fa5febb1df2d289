//! The properties of clients and listeners.

use ottla_sasl::Mechanism;
use ottla_sasl::client::{ClientConfig, Login, TokenSource};
use ottla_sasl::server::ServerConfig;

use crate::{OAUTH_SERVER, PLAIN_MODULE, Server, properties};

const OAUTH: &str = "org.apache.kafka.common.security.oauthbearer";
const OAUTH_CLIENT: &str = "sasl.mechanism=OAUTHBEARER\nsasl.oauthbearer.token.endpoint.url=https://idp/token";

#[test]
fn a_listener_names_the_property_that_it_cannot_honor() {
    for line in [
        "sasl.enabled.mechanisms=",
        "sasl.enabled.mechanisms=PLAIN,GSSAPI",
        "sasl.kerberos.service.name=kafka",
        "gssapi.sasl.jaas.config=com.sun.security.auth.module.Krb5LoginModule required;",
        "plain.sasl.server.callback.handler.class=com.example.Ldap",
        "sasl.login.class=com.example.Login",
        "sasl.oauthbearer.jwt.validator.class=com.example.BrokerJwtValidator",
        "sasl.oauthbearer.jwks.endpoint.url=",
        "sasl.oauthbearer.jwks.endpoint.refresh.ms=0",
        "sasl.oauthbearer.expected.issuer=",
        "plain.connections.max.reauth.ms=soon",
    ] {
        let error = ServerConfig::from_properties(&properties(&format!("{OAUTH_SERVER}\n{line}"))).unwrap_err();
        assert_eq!(error.key, line.split_once('=').unwrap().0);
    }
}

#[test]
fn a_listener_accepts_built_in_classes_and_prefers_prefixed_keys() {
    let Server { config, .. } = Server::new(&format!(
        "{OAUTH_SERVER}
         oauthbearer.sasl.server.callback.handler.class={OAUTH}.secured.OAuthBearerValidatorCallbackHandler
         sasl.oauthbearer.expected.issuer=
         sasl.oauthbearer.allow.unverified.issuer=true
         connections.max.reauth.ms=5
         plain.connections.max.reauth.ms=0"
    ));
    assert_eq!(Mechanism::ALL.map(|mechanism| config.max_session_ms(mechanism)), [None, Some(5), Some(5), Some(5)]);
    assert_eq!(config.jwks().unwrap().refresh_ms, 3_600_000);
}

#[test]
fn java_and_librdkafka_properties_give_the_same_login() {
    let java = format!(
        "sasl.login.callback.handler.class={OAUTH}.OAuthBearerLoginCallbackHandler
         sasl.jaas.config={OAUTH}.OAuthBearerLoginModule required clientId=a clientSecret=hunter2 extension_k=v;"
    );
    let librdkafka = "sasl.oauthbearer.method=oidc\nsasl.oauthbearer.client.id=a
         sasl.oauthbearer.client.secret=hunter2\nsasl.oauthbearer.extensions=k=v";
    for text in [&java, librdkafka] {
        let config = ClientConfig::from_properties(&properties(&format!("{OAUTH_CLIENT}\n{text}"))).unwrap();
        let url = "https://idp/token".into();
        let client_id = "a".into();
        let client_secret = "hunter2".into();
        let source = TokenSource::ClientCredentials { url, client_id, client_secret, scope: None };
        assert_eq!((&config.login, &config.extensions), (&Login::Token(source), &properties("k=v")));
        assert!(!format!("{config:?}").contains("hunter2"));
    }
    let text = format!("sasl.mechanism=PLAIN\nsasl.jaas.config={PLAIN_MODULE} username=a password=hunter2;");
    let config = ClientConfig::from_properties(&properties(&text)).unwrap();
    assert_eq!(config.login, Login::Password { username: "a".into(), password: "hunter2".into() });
    assert!(!format!("{config:?}").contains("hunter2"));
}

#[test]
fn a_client_names_the_property_that_it_cannot_honor() {
    let valid = "sasl.mechanism=OAUTHBEARER\nsasl.oauthbearer.token.endpoint.url=file:///token";
    let login = ClientConfig::from_properties(&properties(valid)).unwrap().login;
    assert_eq!(login, Login::Token(TokenSource::File("/token".into())));
    for line in [
        "sasl.mechanism=",
        "sasl.mechanism=GSSAPI",
        "sasl.mechanisms=PLAIN",
        "sasl.client.callback.handler.class=com.example.Iam",
        "sasl.oauthbearer.method=default",
        "sasl.oauthbearer.token.endpoint.url=",
        "sasl.oauthbearer.extensions=auth=x",
        &format!("sasl.jaas.config={PLAIN_MODULE};"),
    ] {
        let error = ClientConfig::from_properties(&properties(&format!("{valid}\n{line}"))).unwrap_err();
        assert_eq!(error.key, line.split_once('=').unwrap().0);
    }
}

#[test]
fn an_iam_login_says_that_msk_serverless_cannot_work() {
    for (mechanism, handler) in
        [("AWS_MSK_IAM", "IAMClientCallbackHandler"), ("OAUTHBEARER", "IAMOAuthBearerLoginCallbackHandler")]
    {
        let handler = format!("sasl.client.callback.handler.class=software.amazon.msk.auth.iam.{handler}");
        let error = ClientConfig::from_properties(&properties(&format!("sasl.mechanism={mechanism}\n{handler}")));
        assert!(error.unwrap_err().to_string().contains("MSK Serverless allows only IAM"), "{mechanism}");
    }
}
