//! Issues and renews the node's certificate.

use std::path::Path;
use std::time::{Duration, SystemTime, UNIX_EPOCH};

use ottla_collections::OrdSet;
use ottla_tls::generate::Authority;
use ottla_tls::rustls::client::verify_server_name;
use ottla_tls::rustls::pki_types::CertificateDer;
use ottla_tls::rustls::pki_types::pem::PemObject as _;
use ottla_tls::rustls::server::ParsedCertificate;
use ottla_tls::{ServerTls, server_name};

use super::files::{self, KEY_STORE};
use super::{NODE_USER, properties};

const DAY_SECONDS: u64 = 24 * 60 * 60;
/// Apple's systems reject a certificate that is valid for more than 825 days.
const LIFETIME: Duration = Duration::from_secs(2 * 365 * DAY_SECONDS);
/// A certificate is replaced if it expires within this time.
const RENEWAL_PERIOD: Duration = Duration::from_secs(90 * DAY_SECONDS);
/// How far a certificate is backdated, so that clients whose clocks are behind accept it.
const BACKDATING: Duration = Duration::from_secs(60 * 60);

/// Issues a certificate for `names` if the one in `dir` is missing, is unusable, expires soon or lacks a name.
pub(super) fn renew(dir: &Path, authority: &Authority, mut names: OrdSet<String>) -> anyhow::Result<()> {
    // Drop names that no client could verify. For example, a machine's host name is not always a valid DNS name.
    names.retain(|name| server_name(name).is_ok());

    let path = dir.join(KEY_STORE);
    let now = SystemTime::now();
    if has_names(&path, &names) && expiry(dir).is_some_and(|expiry| expiry > now + RENEWAL_PERIOD) {
        return Ok(());
    }

    let names = Vec::from_iter(names);
    let issued = authority.issue(NODE_USER, &names, now - BACKDATING..now + LIFETIME)?;
    files::write(dir, KEY_STORE, &(issued.key_pem + &issued.certificate_pem))?;
    tracing::info!(names = names.join(", "), path = %path.display(), "Issued this node's certificate");
    Ok(())
}

fn has_names(path: &Path, names: &OrdSet<String>) -> bool {
    CertificateDer::from_pem_file(path).is_ok_and(|der| names.iter().all(|name| has_name(&der, name)))
}

/// Returns whether the certificate in `der` is valid for `name`.
pub(super) fn has_name(der: &[u8], name: &str) -> bool {
    let der = CertificateDer::from(der);
    let Ok(certificate) = ParsedCertificate::try_from(&der) else { return false };
    server_name(name).is_ok_and(|name| verify_server_name(&certificate, &name).is_ok())
}

/// Returns when the node's certificate expires, or `None` if the key store is unusable.
fn expiry(dir: &Path) -> Option<SystemTime> {
    let properties = properties::key_store(dir).map(|(key, value)| (key.to_owned(), value));
    let seconds = ServerTls::from_properties(&properties.into()).ok()?.expires_at_seconds();
    Some(UNIX_EPOCH + Duration::from_secs(seconds.try_into().ok()?))
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn certificate_is_replaced_only_if_it_lacks_a_name_or_expires_soon() {
        let dir = tempfile::tempdir().unwrap();
        let authority = Authority::new("test").unwrap();
        let renewed = |names: &[&str]| {
            renew(dir.path(), &authority, names.iter().map(|name| (*name).to_owned()).collect()).unwrap();
            std::fs::read_to_string(dir.path().join(KEY_STORE)).unwrap()
        };
        let first = renewed(&["localhost", "::1", "not a name"]);
        assert_eq!(renewed(&["::1", "not a name"]), first);
        assert_ne!(renewed(&["::1", "10.0.0.7"]), first);

        let now = SystemTime::now();
        let old = authority.issue("old", &["localhost".to_owned()], now - BACKDATING..now + RENEWAL_PERIOD).unwrap();
        let old = old.key_pem + &old.certificate_pem;
        files::write(dir.path(), KEY_STORE, &old).unwrap();
        assert_ne!(renewed(&["localhost"]), old);
    }
}
