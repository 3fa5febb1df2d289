//! The metrics of TLS, authentication and authorization.

use std::fmt;
use std::sync::Arc;

use prometheus_client::collector::Collector;
use prometheus_client::encoding::{DescriptorEncoder, EncodeMetric as _};
use prometheus_client::metrics::MetricType;
use prometheus_client::metrics::counter::ConstCounter;
use prometheus_client::registry::Unit;

use super::{MetricWriter, escaped};
use crate::security::Security;

/// Collects the security metrics at scrape time.
#[derive(Debug)]
pub(super) struct SecurityCollector(pub(super) Arc<Security>);

impl Collector for SecurityCollector {
    fn encode(&self, encoder: DescriptorEncoder<'_>) -> fmt::Result {
        let (mut out, stats) = (MetricWriter { encoder }, self.0.stats());
        out.family(
            "tls_certificate_expiry_timestamp",
            "Unix time at which the first certificate in a listener's chain expires",
            Some(&Unit::Seconds),
            stats.expires_at_seconds.iter().map(|(name, at)| ([("listener", name.to_string())], *at as f64)),
        )?;
        out.counter(
            "tls_reload_failures",
            "Attempts to reread TLS files that failed; the previous certificates stay in use",
            stats.reload_failures,
        )?;
        out.counter(
            "jwks_refresh_failures",
            "Failed attempts to fetch the keys of an OAuth provider; the previous keys stay in use",
            stats.jwks_failures,
        )?;
        out.counter("authorization_denials", "Operations that the ACLs denied", self.0.audit().denials())?;
        self.authentications(&mut out)
    }
}

impl SecurityCollector {
    fn authentications(&self, out: &mut MetricWriter<'_>) -> fmt::Result {
        let help = "Authentications by certificate, password or token; result is success or failure";
        let mut encoder = out.encoder.encode_descriptor("authentications", help, None, MetricType::Counter)?;
        for (listener, counts) in self.0.audit().authentications() {
            for (result, count) in [("success", counts.successes), ("failure", counts.failures)] {
                let labels = [("listener", escaped(&listener)), ("result", result.to_owned())];
                ConstCounter::new(count).encode(encoder.encode_family(&labels)?)?;
            }
        }
        Ok(())
    }
}
