//! The metrics of TLS, authentication and authorization.

use super::definition::{Metric, counter, gauge};
use super::page::Page;
use super::scrape::Scrape;

pub(super) const METRICS: &[Metric] = &[
    gauge(
        "ottla_tls_certificate_expiry_timestamp_seconds",
        "Earliest expiry of any certificate in a listener's chain, as a Unix time",
        |s, out| s.node.security.stats().expires_at_seconds.iter().for_each(|(name, at)| out.labeled(&[name], *at)),
    )
    .labels(&["listener"]),
    counter(
        "ottla_tls_reload_failures_total",
        "Failed attempts to reload TLS files; the previous certificates stay in use",
        |s, out| out.value(s.node.security.stats().reload_failures),
    ),
    counter(
        "ottla_jwks_refresh_failures_total",
        "Failed attempts to fetch the keys of an OAuth provider; the previous keys stay in use",
        |s, out| out.value(s.node.security.stats().jwks_failures),
    ),
    counter(
        "ottla_authentications_total",
        "Authentications by certificate, password or token; result is success or failure",
        authentications,
    )
    .labels(&["listener", "result"])
    .jmx("kafka.server:type=socket-server-metrics,listener=*,networkProcessor=* (*-authentication-total)"),
    counter("ottla_authorization_denials_total", "Operations that the ACLs denied", |s, out| {
        out.value(s.node.security.audit().denials())
    }),
];

fn authentications(scrape: &Scrape, out: &mut Page) {
    for (listener, counts) in scrape.node.security.audit().authentications() {
        out.labeled(&[&listener, &"success"], counts.successes);
        out.labeled(&[&listener, &"failure"], counts.failures);
    }
}
