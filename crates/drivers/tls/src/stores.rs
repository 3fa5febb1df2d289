//! The key store and the trust store: where their bytes come from, and which format they have.

use std::path::Path;
use std::sync::Arc;
use std::{fs, io};

use rustls::crypto::CryptoProvider;
use rustls::pki_types::CertificateDer;
use rustls::sign::CertifiedKey;

use crate::pkcs12::Archive;
use crate::settings::{
    CA_LOCATION, CA_PEM, CERTIFICATE_LOCATION, CERTIFICATE_PEM, KEY_LOCATION, KEY_PASSWORD, KEY_PEM, KEYSTORE_CHAIN,
    KEYSTORE_KEY, KEYSTORE_LOCATION, KEYSTORE_PASSWORD, Properties, TRUSTSTORE_CERTIFICATES, TRUSTSTORE_LOCATION,
    TRUSTSTORE_PASSWORD, get,
};
use crate::trust::Trust;
use crate::{TlsError, certificate, jks, key, pem};

const JCEKS_MAGIC: &[u8] = b"\xce\xce\xce\xce";
/// The tag of an ASN.1 sequence.
const PKCS12_START: &[u8] = b"\x30";

/// The unparsed content of the stores at one moment.
#[derive(PartialEq, Eq)]
pub(crate) struct Stores {
    key: Option<Source>,
    /// `None` if no chain is configured, or if the chain is in the same file as the key.
    chain: Option<Source>,
    trusted: Option<Source>,
}

/// A private key with its certificate chain.
pub(crate) struct Identity {
    pub(crate) key: Arc<CertifiedKey>,
    pub(crate) expires_at_seconds: i64,
}

/// The value of a property, or the content of the file that it names.
#[derive(PartialEq, Eq)]
struct Source {
    property: &'static str,
    path: Option<String>,
    bytes: Vec<u8>,
}

enum Content {
    Pem(String),
    Pkcs12(Archive),
    Jks(jks::Store),
}

impl Stores {
    pub(crate) fn read(properties: &Properties) -> Result<Self, TlsError> {
        let key = Source::read(properties, &[KEYSTORE_LOCATION, KEYSTORE_KEY, KEY_LOCATION, KEY_PEM])?;
        let chain = Source::read(properties, &[KEYSTORE_CHAIN, CERTIFICATE_LOCATION, CERTIFICATE_PEM])?;
        let trusted = Source::read(properties, &[TRUSTSTORE_LOCATION, TRUSTSTORE_CERTIFICATES, CA_LOCATION, CA_PEM])?;

        if let (None, Some(chain)) = (&key, &chain) {
            let message = format!("the certificate has no private key; set {KEYSTORE_KEY} or {KEY_LOCATION}");
            return Err(chain.error(&message));
        }
        Ok(Self { key, chain, trusted })
    }

    /// Returns `None` if no key is configured.
    pub(crate) fn identity(
        &self,
        properties: &Properties,
        provider: &CryptoProvider,
    ) -> Result<Option<Identity>, TlsError> {
        let Some(key_source) = &self.key else { return Ok(None) };
        let chain_source = self.chain.as_ref().unwrap_or(key_source);

        let key_password = get(properties, KEY_PASSWORD);
        let store_password = get(properties, KEYSTORE_PASSWORD).or(key_password);
        let (chain, key) = match key_source.open(store_password, KEYSTORE_PASSWORD)? {
            Content::Pem(text) => {
                let key = pem::private_key(&text, key_password).map_err(|error| key_source.error(&error))?;
                let chain = pem::certificates(&pem::detect(&chain_source.bytes).unwrap_or_default());
                (chain.map_err(|error| chain_source.error(&error))?, key)
            }
            Content::Pkcs12(_) | Content::Jks(_) if self.chain.is_some() => {
                return Err(chain_source.error("the key store has its own certificates; remove this setting"));
            }
            Content::Jks(store) => {
                store.identity(key_password.or(store_password)).map_err(|error| key_source.error(&error))?
            }
            Content::Pkcs12(archive) => archive.identity().map_err(|error| key_source.error(&error))?,
        };

        let expires_at_seconds = certificate::check_own_chain(&chain).map_err(|error| chain_source.error(&error))?;
        let key = key::certify(chain, key, provider).map_err(|error| key_source.error(&error))?;
        Ok(Some(Identity { key: Arc::new(key), expires_at_seconds }))
    }

    /// Returns `None` if no trust store is configured.
    pub(crate) fn trust(&self, properties: &Properties, provider: &CryptoProvider) -> Result<Option<Trust>, TlsError> {
        let Some(source) = &self.trusted else { return Ok(None) };
        let certificates: Result<Vec<CertificateDer<'static>>, _> =
            match source.open(get(properties, TRUSTSTORE_PASSWORD), TRUSTSTORE_PASSWORD)? {
                Content::Pem(text) => pem::certificates(&text),
                Content::Pkcs12(archive) => archive.trusted(),
                Content::Jks(store) => store.trusted(),
            };

        let trust = certificates.and_then(|certificates| Trust::new(certificates, provider));
        trust.map(Some).map_err(|error| source.error(&error))
    }
}

impl Source {
    /// Reads whichever of the `alternatives` is set.
    fn read(properties: &Properties, alternatives: &[&'static str]) -> Result<Option<Self>, TlsError> {
        let mut set = alternatives.iter().filter_map(|key| Some((*key, get(properties, key)?)));
        let Some((property, value)) = set.next() else { return Ok(None) };
        if let Some((other, _)) = set.next() {
            return Err(TlsError::new(other, format!("{property} is also set; remove one of them")));
        }
        if !property.ends_with(".location") {
            return Ok(Some(Self { property, path: None, bytes: value.into() }));
        }

        // Reject inline PEM data first. The error for an unreadable file quotes the value, and could leak a key.
        if pem::detect(value.as_bytes()).is_some() {
            return Err(TlsError::new(property, "expected the path of a file, but found PEM data"));
        }

        let path = Path::new(value);
        let bytes = if property == CA_LOCATION && path.is_dir() { read_authorities(path) } else { read_file(path) };
        let bytes = bytes.map_err(|error| TlsError::new(property, format!("cannot read {value}: {error}")))?;
        Ok(Some(Self { property, path: Some(value.to_owned()), bytes }))
    }

    fn open(&self, password: Option<&str>, password_key: &str) -> Result<Content, TlsError> {
        let Some(path) = &self.path else {
            return Ok(Content::Pem(String::from_utf8_lossy(&self.bytes).into_owned()));
        };
        if self.bytes.starts_with(jks::MAGIC) {
            let store = jks::Store::open(&self.bytes, password, password_key);
            return store.map(Content::Jks).map_err(|error| self.error(&error));
        }

        if self.bytes.starts_with(JCEKS_MAGIC) {
            return Err(self.error(&format!(
                "the JCEKS format is not supported; convert the file and use the result: keytool -importkeystore \
                 -srckeystore {path} -srcstoretype JCEKS -destkeystore {path}.p12 -deststoretype PKCS12"
            )));
        }

        if self.bytes.is_empty() {
            return Err(self.error("the file is empty"));
        }

        match pem::detect(&self.bytes) {
            Some(text) => Ok(Content::Pem(text)),
            None if !self.bytes.starts_with(PKCS12_START) => {
                Err(self.error("the content is neither PEM, JKS nor PKCS#12; if it is PEM, save it as UTF-8"))
            }
            None => Archive::open(&self.bytes, password, password_key)
                .map(Content::Pkcs12)
                .map_err(|error| self.error(&error)),
        }
    }

    fn error(&self, message: &str) -> TlsError {
        match &self.path {
            Some(path) => TlsError::new(self.property, format!("{path}: {message}")),
            None => TlsError::new(self.property, message),
        }
    }
}

/// Reads a directory of certificates, which librdkafka allows. As for OpenSSL, only the names that `openssl rehash`
/// gives count, such as `9d66eef0.0`.
fn read_authorities(dir: &Path) -> io::Result<Vec<u8>> {
    let mut paths = Vec::new();
    for entry in fs::read_dir(dir)? {
        let path = entry?.path();
        if path.is_file() && path.extension().is_some_and(|it| it.as_encoded_bytes().iter().all(u8::is_ascii_digit)) {
            paths.push(path);
        }
    }

    if paths.is_empty() {
        return Err(io::Error::other("no file has a hashed name; run `openssl rehash` on the directory"));
    }

    // A reload compares the content, so the order must be stable.
    paths.sort();
    Ok(paths.iter().map(|path| read_file(path)).collect::<io::Result<Vec<_>>>()?.concat())
}

fn read_file(path: &Path) -> io::Result<Vec<u8>> {
    ottla_input::read_bytes(fs::File::open(path)?)
}
