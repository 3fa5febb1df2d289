//! The secrets of a cluster: its certificate authority and the passwords of the nodes and of the admin.

use std::path::Path;

use anyhow::{Context as _, anyhow, ensure};
use ottla_tls::generate::Authority;
use serde_json::{Value, json};

use super::files::{self, ADMIN_PASSWORD, AUTHORITY, CLUSTER_SECRETS, JOIN_BUNDLE};

/// Punctuation that needs no escaping in a JAAS configuration, a list of SCRAM credentials or a librdkafka file.
const PASSWORD_PUNCTUATION: &str = "-_.+/!@%^*~:";

/// The passwords consist of ASCII letters, digits and [`PASSWORD_PUNCTUATION`].
pub(super) struct Credentials {
    pub(super) authority: Authority,
    pub(super) node_password: String,
    pub(super) admin_password: Option<String>,
}

impl Credentials {
    pub(super) fn exist(dir: &Path) -> anyhow::Result<bool> {
        Ok(files::read(&dir.join(CLUSTER_SECRETS))?.is_some())
    }

    /// Loads the credentials in `dir`. If there are none, takes them from `bundle`, or else generates them.
    ///
    /// The credentials count as created once [`CLUSTER_SECRETS`] is written. If the process crashes before that, the
    /// next start creates them again.
    pub(super) fn load_or_create(dir: &Path, bundle: Option<&Path>) -> anyhow::Result<Self> {
        let stored = Self::read(&dir.join(CLUSTER_SECRETS))?;
        ensure!(
            stored.is_some() || !dir.join(AUTHORITY).exists(),
            "{} contains {AUTHORITY} but not {CLUSTER_SECRETS}; restore that file, or pass an empty --secure-dir",
            dir.display()
        );

        let mut credentials = match (stored, bundle) {
            (None, None) => Self::generate(dir)?,
            (None, Some(bundle)) => {
                Self::read(bundle)?.with_context(|| format!("--join-bundle {} does not exist", bundle.display()))?
            }
            (Some(stored), None) => stored,
            (Some(stored), Some(bundle)) => {
                // Accept a missing bundle: the operator may have deleted it after the first start but kept the flag.
                ensure!(
                    Self::read(bundle)?.is_none_or(|given| given.to_bundle() == stored.to_bundle()),
                    "{} belongs to a different cluster than the credentials in {}; to join that cluster, start with \
                     empty directories",
                    bundle.display(),
                    dir.display()
                );

                stored
            }
        };

        credentials.admin_password = read_admin_password(dir)?;
        files::write(dir, CLUSTER_SECRETS, &credentials.to_bundle())?;
        files::write(dir, JOIN_BUNDLE, &credentials.to_bundle())?;
        files::write(dir, AUTHORITY, credentials.authority.certificate_pem())?;
        Ok(credentials)
    }

    /// Generates new credentials. Also writes the admin's password to `dir`, unless the operator has provided one.
    fn generate(dir: &Path) -> anyhow::Result<Self> {
        if read_admin_password(dir)?.is_none() {
            files::write(dir, ADMIN_PASSWORD, &format!("{:032x}\n", random()?))?;
        }

        // A distinct name lets one trust store hold the authorities of several clusters.
        let authority = Authority::new(&format!("Ottla CA {:08x}", random()? >> 96))?;
        tracing::info!(dir = %dir.display(), "Creating a certificate authority and passwords");
        Ok(Self { authority, node_password: format!("{:032x}", random()?), admin_password: None })
    }

    pub(super) fn read(path: &Path) -> anyhow::Result<Option<Self>> {
        let parsed = files::read(path)?.map(|text| Self::from_bundle(&text)).transpose();
        parsed.with_context(|| format!("{} is damaged, or was not written by --secure", path.display()))
    }

    /// Serializes the credentials as a join bundle, which omits the admin's password.
    fn to_bundle(&self) -> String {
        let bundle = json!({
            "ca_certificate": self.authority.certificate_pem(),
            "ca_key": self.authority.key_pem(),
            "node_password": self.node_password,
        });
        format!("{bundle:#}\n")
    }

    fn from_bundle(text: &str) -> anyhow::Result<Self> {
        let bundle: Value = serde_json::from_str(text)?;
        let field = |name| bundle.get(name).and_then(Value::as_str).with_context(|| format!("{name} is missing"));
        let authority =
            Authority::from_pem(field("ca_certificate")?, field("ca_key")?).map_err(|error| anyhow!(error.message))?;
        Ok(Self { authority, node_password: parse_password(field("node_password")?)?, admin_password: None })
    }
}

fn read_admin_password(dir: &Path) -> anyhow::Result<Option<String>> {
    let path = dir.join(ADMIN_PASSWORD);
    let parsed = files::read(&path)?.map(|text| parse_password(text.trim())).transpose();
    parsed.with_context(|| format!("cannot use {}", path.display()))
}

fn parse_password(text: &str) -> anyhow::Result<String> {
    ensure!(
        !text.is_empty() && text.chars().all(|c| c.is_ascii_alphanumeric() || PASSWORD_PUNCTUATION.contains(c)),
        "the password must consist of ASCII letters, digits and the characters {PASSWORD_PUNCTUATION}"
    );
    Ok(text.to_owned())
}

/// Returns 128 bits for a secret.
pub(crate) fn random() -> anyhow::Result<u128> {
    let mut bytes = [0; 16];
    getrandom::fill(&mut bytes).map_err(|error| anyhow!("the system provides no randomness: {error}"))?;
    Ok(u128::from_ne_bytes(bytes))
}

#[cfg(test)]
mod tests {
    use std::fs;

    use super::*;

    fn failure(dir: &Path, bundle: Option<&Path>) -> String {
        format!("{:#}", Credentials::load_or_create(dir, bundle).err().unwrap())
    }

    #[test]
    fn bundle_transfers_everything_except_the_admin_password() {
        let [first, second, other] = [(); 3].map(|()| tempfile::tempdir().unwrap());
        let created = Credentials::load_or_create(first.path(), None).unwrap();
        let bundle = first.path().join(JOIN_BUNDLE);
        assert!(!fs::read_to_string(&bundle).unwrap().contains(created.admin_password.as_ref().unwrap()));
        for bundle in [Some(bundle.as_path()), None, Some(Path::new("/deleted/join.bundle"))] {
            let joined = Credentials::load_or_create(second.path(), bundle).unwrap();
            assert_eq!((joined.to_bundle(), joined.admin_password), (created.to_bundle(), None));
        }
        Credentials::load_or_create(other.path(), None).unwrap();
        assert!(failure(other.path(), Some(&bundle)).contains("different cluster"));
    }

    #[test]
    fn interrupted_creation_is_completed_but_lost_secrets_are_not_replaced() {
        let dir = tempfile::tempdir().unwrap();
        fs::write(dir.path().join(ADMIN_PASSWORD), "chosen\n").unwrap();
        fs::write(dir.path().join(format!("{CLUSTER_SECRETS}.tmp")), "{").unwrap();
        assert_eq!(Credentials::load_or_create(dir.path(), None).unwrap().admin_password.unwrap(), "chosen");
        fs::remove_file(dir.path().join(CLUSTER_SECRETS)).unwrap();
        assert!(failure(dir.path(), None).contains("restore that file"));
    }

    #[test]
    fn password_that_would_need_escaping_is_rejected() {
        for password in ["", "a\" user_eve=\"b", "a,iterations=1", "a b", "a\\"] {
            assert!(parse_password(password).is_err(), "{password}");
        }
    }
}
