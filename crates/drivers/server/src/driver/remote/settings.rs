//! Builds a store's client from its options and from the environment.

use std::str::FromStr;
use std::time::Duration;

use object_store::aws::{AmazonS3Builder, AmazonS3ConfigKey, Checksum};
use object_store::azure::{AzureConfigKey, MicrosoftAzureBuilder};
use object_store::gcp::{GoogleCloudStorageBuilder, GoogleConfigKey};
use object_store::local::LocalFileSystem;
use object_store::{ClientOptions, Error, ObjectStore, Result};
use ottla_engine::config::Store;

use super::stalls::{self, Connector};

/// The names and values of environment variables.
pub(super) type Variables = [(String, String)];

/// Alternative settings, of which the library uses the first that it has. Each can have several keys.
type Precedence = &'static [&'static [&'static str]];

/// How the library reads the settings of one cloud.
struct Cloud {
    /// A variable with this prefix is the option of the same name.
    variable_prefix: &'static str,
    /// The other variables, each with its option.
    other_variables: &'static [(&'static str, &'static str)],
    /// The keys of the store's URL, in their order of precedence.
    endpoints: Precedence,
    other_precedences: &'static [Precedence],
}

const S3: Cloud = Cloud {
    variable_prefix: "AWS_",
    other_variables: &[],
    endpoints: &[&["aws_endpoint_url_s3"], &["endpoint"]],
    other_precedences: &[
        &[&["region"], &["default_region"]],
        // A session token is valid only with the keys that were issued with it.
        &[
            &["session_token"],
            &["access_key_id", "secret_access_key"],
            &["web_identity_token_file"],
            &["container_credentials_relative_uri"],
            &["container_credentials_full_uri"],
        ],
    ],
};

const GOOGLE: Cloud = Cloud {
    variable_prefix: "GOOGLE_",
    other_variables: &[("SERVICE_ACCOUNT", "service_account")],
    endpoints: &[],
    other_precedences: &[
        &[&["bearer_token"], &["service_account"], &["service_account_key"], &["application_credentials"]],
        // The library rejects these two together.
        &[&["service_account_key"], &["service_account"]],
    ],
};

const AZURE: Cloud = Cloud {
    variable_prefix: "AZURE_",
    other_variables: &[("IDENTITY_ENDPOINT", "msi_endpoint")],
    endpoints: &[&["endpoint"]],
    other_precedences: &[&[
        &["bearer_token"],
        &["access_key"],
        &["federated_token_file"],
        &["client_secret"],
        &["sas_key"],
    ]],
};

/// Returns the client of a store. Its requests fail after `stall_timeout` without progress.
pub(super) fn build(store: &Store, variables: &Variables, stall_timeout: Duration) -> Result<Box<dyn ObjectStore>> {
    // The builders have the same methods, but no common trait.
    macro_rules! cloud {
        ($builder:expr, $settings:expr) => {{
            // The HTTP client knows only the process's default provider. An embedding program may have set its own.
            #[allow(deprecated, reason = "deprecated only because `ring` has no post-quantum key exchange")]
            let _ = tokio_rustls::rustls::crypto::ring::default_provider().install_default();

            let settings = $settings;
            let is_plaintext = settings.endpoint.is_some_and(|url| url.starts_with("http://"));
            let mut builder = $builder
                .with_url(&store.root)
                .with_client_options(ClientOptions::new().with_timeout_disabled())
                .with_http_connector(Connector { stall_timeout })
                .with_retry(stalls::retry_config(stall_timeout));
            for (key, value) in settings.values {
                builder = builder.with_config(key, value);
            }

            if is_plaintext {
                // The client fails on a system without certificate authorities, such as the container image.
                let builder = builder.with_config("allow_http".parse()?, "true");
                let without_tls = builder.clone().with_config("disable_system_certificates".parse()?, "true");
                Box::new(builder.build().or_else(|_| without_tls.build())?)
            } else {
                Box::new(builder.build()?)
            }
        }};
    }

    let options = &store.options;
    Ok(match store.root.split_once("://") {
        Some(("s3", _)) => cloud!(AmazonS3Builder::new(), s3_settings(options, variables)?),
        Some(("gs", _)) => {
            cloud!(GoogleCloudStorageBuilder::new(), GOOGLE.settings::<GoogleConfigKey>(options, variables)?)
        }
        Some(("az", _)) => cloud!(MicrosoftAzureBuilder::new(), AZURE.settings::<AzureConfigKey>(options, variables)?),
        // A missing directory is not created, because its volume may just not be mounted.
        _ => Box::new(LocalFileSystem::new_with_prefix(&store.root)?.with_fsync(true).with_automatic_cleanup(true)),
    })
}

/// What the options and the variables say together.
struct Settings<Key> {
    /// A later value replaces an earlier one with the same key.
    values: Vec<(Key, String)>,
    /// The store's URL, unless that is the cloud's default.
    endpoint: Option<String>,
}

fn s3_settings(options: &[(String, String)], variables: &Variables) -> Result<Settings<AmazonS3ConfigKey>> {
    let mut settings = S3.settings(options, variables)?;

    // Objects are deleted one at a time, and not every compatible store has DeleteObjects.
    let mut defaults = vec![(AmazonS3ConfigKey::DisableBulkDelete, true.to_string())];

    // A bucket with Object Lock needs a checksum, and the signature needs this one anyway. Some compatible stores
    // reject its headers.
    if settings.endpoint.as_ref().is_none_or(|url| url.contains(".amazonaws.com")) {
        defaults.push((AmazonS3ConfigKey::Checksum, Checksum::SHA256.to_string()));
    }

    settings.values.splice(..0, defaults);
    Ok(settings)
}

impl Cloud {
    /// Leaves out each variable that the library would prefer to an option.
    fn settings<Key>(&self, options: &[(String, String)], variables: &Variables) -> Result<Settings<Key>>
    where
        Key: FromStr<Err = Error> + Copy + PartialEq,
    {
        let mut explicit = Vec::new();
        let mut overridden = Vec::new();
        for (name, value) in options {
            let key = name.parse()?;
            explicit.push((key, value.clone()));
            overridden.push(key);
            overridden.extend(self.keys_preferred_to(key));
        }

        let mut values = self.read_variables::<Key>(variables);
        values.retain(|(key, _)| !overridden.contains(key));
        values.extend(explicit);

        let value_of = |key: Key| values.iter().rfind(|(other, _)| *other == key).map(|(_, value)| value.clone());
        let endpoint = keys(self.endpoints).find_map(value_of);
        if endpoint.as_ref().is_some_and(|url| url.contains('@')) {
            // Errors quote the endpoint.
            let source = "the endpoint must not contain credentials".into();
            return Err(Error::Generic { store: "configuration", source });
        }

        Ok(Settings { values, endpoint })
    }

    fn keys_preferred_to<Key: FromStr<Err = Error> + PartialEq>(&self, key: Key) -> Vec<Key> {
        let has_key = |names: &&[&str]| keys::<Key>(&[*names]).any(|other| other == key);

        let mut preferred = Vec::new();
        for precedence in self.other_precedences.iter().chain([&self.endpoints]) {
            if let Some(rank) = precedence.iter().position(has_key) {
                preferred.extend(keys::<Key>(&precedence[..rank]));
            }
        }
        preferred
    }

    fn read_variables<Key: FromStr>(&self, variables: &Variables) -> Vec<(Key, String)> {
        let mut values = Vec::new();
        for (name, value) in variables {
            let parsed = match self.other_variables.iter().find(|(variable, _)| variable == name) {
                Some((_, option)) => option.parse(),
                None if name.starts_with(self.variable_prefix) => name.to_ascii_lowercase().parse(),
                None => continue,
            };

            // The others belong to the cloud's own tools.
            if let Ok(key) = parsed {
                values.push((key, value.clone()));
            }
        }
        values
    }
}

fn keys<Key: FromStr<Err = Error>>(names: &[&[&str]]) -> impl Iterator<Item = Key> {
    names.iter().copied().flatten().map(|name| name.parse().expect("the tables have only the library's keys"))
}

#[cfg(test)]
mod tests {
    use super::*;

    fn pairs(text: &str) -> Vec<(String, String)> {
        let pairs = text.split_whitespace().map(|pair| pair.split_once('=').unwrap());
        pairs.map(|(name, value)| (name.to_owned(), value.to_owned())).collect()
    }

    /// Returns the values that the library gets.
    fn values<Key>(cloud: &Cloud, options: &str, variables: &str) -> String
    where
        Key: FromStr<Err = Error> + Copy + PartialEq,
    {
        let settings = cloud.settings::<Key>(&pairs(options), &pairs(variables)).unwrap();
        Vec::from_iter(settings.values.into_iter().map(|(_, value)| value)).join(" ")
    }

    #[test]
    fn a_variable_applies_unless_it_would_defeat_an_option() {
        let keys = "AWS_ACCESS_KEY_ID=id AWS_SECRET_ACCESS_KEY=secret AWS_SESSION_TOKEN=token";
        for (options, variables, expected) in [
            ("region=own", keys, "id secret token own"),
            ("access_key_id=own", keys, "secret own"),
            ("web_identity_token_file=own", keys, "own"),
            ("endpoint=own", "AWS_ENDPOINT_URL_S3=s3 AWS_ENDPOINT_URL=any", "own"),
            ("default_region=own", "AWS_REGION=a AWS_DEFAULT_REGION=b AWS_PAGER=less ENDPOINT=c", "own"),
        ] {
            assert_eq!(values::<AmazonS3ConfigKey>(&S3, options, variables), expected, "{options}");
        }

        let variables = "AZURE_STORAGE_ACCOUNT_NAME=name AZURE_STORAGE_ACCOUNT_KEY=key IDENTITY_ENDPOINT=identity";
        assert_eq!(values::<AzureConfigKey>(&AZURE, "sas_token=own", variables), "name identity own");

        let variables = "SERVICE_ACCOUNT=file GOOGLE_SERVICE_ACCOUNT_KEY=key";
        for option in ["service_account=own", "service_account_key=own", "application_credentials=own"] {
            assert_eq!(values::<GoogleConfigKey>(&GOOGLE, option, variables), "own", "{option}");
        }
    }

    #[test]
    fn an_endpoint_with_credentials_is_rejected_wherever_it_comes_from() {
        assert!(s3_settings(&pairs("endpoint=http://a:b@c"), &[]).is_err());
        assert!(s3_settings(&[], &pairs("AWS_ENDPOINT_URL_S3=http://a:b@c")).is_err());
    }

    #[test]
    fn only_amazon_gets_checksums_by_default() {
        for (options, expected) in [
            ("", Some("sha256")),
            ("endpoint=https://s3.eu-west-1.amazonaws.com", Some("sha256")),
            ("checksum_algorithm=crc64nvme", Some("crc64nvme")),
            ("endpoint=http://seaweedfs:8333", None),
        ] {
            let values = s3_settings(&pairs(options), &[]).unwrap().values;
            let checksum = values.iter().rfind(|(key, _)| *key == AmazonS3ConfigKey::Checksum);
            assert_eq!(checksum.map(|(_, value)| value.as_str()), expected, "{options}");
        }
    }
}
