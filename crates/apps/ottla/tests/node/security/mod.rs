//! TLS, SASL, ACLs and quotas in a real process. During each attack, a healthy client must still be served.

/// Sends a request, and returns the response of the API `$api`.
macro_rules! call {
    ($client:expr, $api:ident, $version:expr, $request:expr) => {{
        let response = $client.request($version, &$request.into()).unwrap();
        let ottla_protocol::messages::ResponseBody::$api(response) = response else {
            panic!("unexpected response type")
        };
        response
    }};
}

mod acls;
mod admin;
mod cluster;
mod console;
mod credentials;
mod handshakes;
mod http;
mod impersonation;
mod login;
mod quotas;
mod sessions;
mod settings;
mod tls;
