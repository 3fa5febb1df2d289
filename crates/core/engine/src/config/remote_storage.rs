//! The settings of tiered storage and backups.

use alloc::borrow::ToOwned as _;
use alloc::format;
use alloc::string::String;
use alloc::vec::Vec;
use core::fmt;

use ottla_storage_api::remote::BackupRequests;

use super::error::ConfigError;
use super::layers::Layers;
use super::reader::Reader;
use super::{Defaults, broker};

/// The property that names the store.
pub const REMOTE_STORAGE_URL: &str = broker::OTTLA_REMOTE_STORAGE_URL.name;
/// The property that keeps brokers from modifying the store.
pub const REMOTE_STORAGE_READ_ONLY: &str = broker::OTTLA_REMOTE_STORAGE_READ_ONLY.name;
/// The properties of the backup.
pub(crate) const BACKUP_INTERVAL: &str = broker::OTTLA_BACKUP_INTERVAL_MS.name;
pub(crate) const BACKUP_RETENTION: &str = broker::OTTLA_BACKUP_RETENTION_MS.name;
pub(crate) const BACKUP_REQUEST: &str = broker::OTTLA_BACKUP_REQUEST.name;
pub(crate) const PURGE_REQUEST: &str = broker::OTTLA_BACKUP_PURGE_REQUEST.name;
/// How many ms of writes a restore loses, unless someone has chosen that.
const DEFAULT_BACKUP_INTERVAL_MS: i64 = 300_000;
const OPTIONS: &str = broker::OTTLA_REMOTE_STORAGE_OPTIONS.name;
const PLUGIN_CLASS: &str = broker::REMOTE_LOG_STORAGE_MANAGER_CLASS_NAME.name;
const METADATA_CLASS: &str = "remote.log.metadata.manager.class.name";
const AIVEN_PLUGIN: &str = "io.aiven.kafka.tieredstorage.RemoteStorageManager";

/// The plugin's backends: the end of the class name, the URL scheme, and the property with the bucket.
const PLUGIN_BACKENDS: [(&str, &str, &str); 4] = [
    ("FileSystemStorage", "", "storage.root"),
    ("S3Storage", "s3://", "storage.s3.bucket.name"),
    ("GcsStorage", "gs://", "storage.gcs.bucket.name"),
    ("AzureBlobStorage", "az://", "storage.azure.container.name"),
];
/// The plugin's properties that configure a store, each with the name of its option.
const PLUGIN_OPTIONS: [(&str, &str); 10] = [
    ("storage.aws.access.key.id", "access_key_id"),
    ("storage.aws.secret.access.key", "secret_access_key"),
    ("storage.s3.endpoint.url", "endpoint"),
    ("storage.s3.region", "region"),
    ("storage.gcs.credentials.json", "service_account_key"),
    ("storage.gcs.credentials.path", "application_credentials"),
    ("storage.azure.account.key", "account_key"),
    ("storage.azure.account.name", "account_name"),
    ("storage.azure.endpoint.url", "endpoint"),
    ("storage.azure.sas.token", "sas_token"),
];

/// The settings of remote storage (KIP-405).
#[derive(Debug, Clone, PartialEq, Eq, Default)]
pub struct RemoteStorageConfig {
    /// The store, or `None` if the node has none.
    pub store: Option<Store>,
    /// `rsm.config.chunk.size`.
    pub chunk_bytes: u32,
    /// `ottla.remote.storage.read.only`.
    pub is_read_only: bool,
    /// `ottla.backup.interval.ms`, or `None` if there are no backups.
    pub backup_interval_ms: Option<i64>,
    /// Whether someone has turned backups on or off.
    pub is_backup_chosen: bool,
    /// `ottla.backup.retention.ms`.
    pub backup_retention_ms: i64,
    /// `ottla.backup.request` and `ottla.backup.purge.request`.
    pub backup_requests: BackupRequests,
    /// `remote.log.manager.copy.max.bytes.per.second`.
    pub copy_rate: i64,
    /// `remote.log.manager.fetch.max.bytes.per.second`.
    pub fetch_rate: i64,
    /// `remote.fetch.max.wait.ms`.
    pub fetch_max_wait_ms: i64,
    /// `remote.list.offsets.request.timeout.ms`.
    pub list_offsets_timeout_ms: i64,
    /// `remote.log.manager.task.interval.ms`.
    pub max_backoff_ms: i64,
    /// `follower.fetch.last.tiered.offset.enable`.
    pub skips_uploaded_records: bool,
    /// The partition count of a new `__remote_log_metadata`.
    pub topic_partitions: i32,
    /// Its replication factor, once there are enough brokers.
    pub topic_replication_factor: i16,
    /// Its `min.insync.replicas`.
    pub topic_min_isr: u32,
}

/// The location of an object store. `Debug` omits the options, which include secrets.
#[derive(Clone, PartialEq, Eq)]
pub struct Store {
    /// `s3://`, `gs://` or `az://` with the name of a bucket, or the absolute path of a directory.
    pub root: String,
    /// The text with which all keys start.
    pub key_prefix: String,
    /// Settings that override the environment, such as the endpoint and the credentials.
    pub options: Vec<(String, String)>,
}

impl fmt::Debug for Store {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        write!(f, "{}/{}", self.root, self.key_prefix)
    }
}

impl RemoteStorageConfig {
    /// Returns whether the node has a store. In WebAssembly it never has, which lets the compiler omit tiered storage.
    #[must_use]
    pub const fn is_enabled(&self) -> bool {
        !cfg!(target_family = "wasm") && self.store.is_some()
    }
}

/// Returns whether `name` is one of the plugin's properties that Ottla applies, although its tables do not list them.
pub(super) fn is_plugin_property(name: &str) -> bool {
    name.strip_prefix("rsm.config.").is_some_and(|name| {
        // Ottla always addresses S3 by path.
        matches!(
            name,
            "encryption.enabled" | "key.prefix" | "storage.backend.class" | "storage.s3.path.style.access.enabled"
        ) || PLUGIN_BACKENDS.iter().any(|(.., bucket)| *bucket == name)
            || PLUGIN_OPTIONS.iter().any(|(option, _)| *option == name)
    })
}

impl Layers<'_> {
    /// Returns the `ottla.backup.interval.ms` that applies unless it is set, or `None` if that makes no backups.
    ///
    /// They are on once the counter of requests exists. It stays in the metadata, so tiering a topic does not end them.
    pub(crate) fn default_backup_interval_ms(&self, has_store: bool) -> Option<i64> {
        let has_counter = self.cluster.contains_key(BACKUP_REQUEST);
        (has_store && has_counter && self.defaults() == Defaults::Ottla).then_some(DEFAULT_BACKUP_INTERVAL_MS)
    }

    /// Returns whether the node is set up for tiered storage as in Apache Kafka.
    pub(crate) fn declares_tiering(&self) -> bool {
        Reader { layers: *self }.get(broker::REMOTE_LOG_STORAGE_SYSTEM_ENABLE)
    }
}

impl Reader<'_> {
    /// Reads all settings but the store, which cannot change.
    pub(super) fn remote_storage(&self, store: Option<Store>) -> RemoteStorageConfig {
        let is_backup_chosen = self.is_set(broker::OTTLA_BACKUP_INTERVAL_MS);
        let backup_interval_ms = if is_backup_chosen {
            let interval_ms = self.integer(broker::OTTLA_BACKUP_INTERVAL_MS);
            (interval_ms > 0).then_some(interval_ms)
        } else {
            self.layers.default_backup_interval_ms(store.is_some())
        };

        RemoteStorageConfig {
            store,
            chunk_bytes: self.unsigned(broker::RSM_CONFIG_CHUNK_SIZE),
            is_read_only: self.get(broker::OTTLA_REMOTE_STORAGE_READ_ONLY),
            backup_interval_ms,
            is_backup_chosen,
            backup_retention_ms: self.integer(broker::OTTLA_BACKUP_RETENTION_MS),
            backup_requests: BackupRequests {
                backup: self.integer(broker::OTTLA_BACKUP_REQUEST),
                purge: self.integer(broker::OTTLA_BACKUP_PURGE_REQUEST),
            },
            copy_rate: self.integer(broker::REMOTE_LOG_MANAGER_COPY_MAX_BYTES_PER_SECOND),
            fetch_rate: self.integer(broker::REMOTE_LOG_MANAGER_FETCH_MAX_BYTES_PER_SECOND),
            fetch_max_wait_ms: self.integer(broker::REMOTE_FETCH_MAX_WAIT_MS),
            list_offsets_timeout_ms: self.integer(broker::REMOTE_LIST_OFFSETS_REQUEST_TIMEOUT_MS),
            max_backoff_ms: self.integer(broker::REMOTE_LOG_MANAGER_TASK_INTERVAL_MS),
            skips_uploaded_records: self.get(broker::FOLLOWER_FETCH_LAST_TIERED_OFFSET_ENABLE),
            topic_partitions: self.get(broker::RLMM_CONFIG_REMOTE_LOG_METADATA_TOPIC_NUM_PARTITIONS),
            topic_replication_factor: self.get(broker::RLMM_CONFIG_REMOTE_LOG_METADATA_TOPIC_REPLICATION_FACTOR),
            topic_min_isr: u32::try_from(self.integer(broker::RLMM_CONFIG_REMOTE_LOG_METADATA_TOPIC_MIN_ISR))
                .unwrap_or(1),
        }
    }

    /// Reads the store from Ottla's properties, or else from those of Aiven's plugin.
    pub(super) fn store(&self) -> Result<Option<Store>, ConfigError> {
        let plugin = |name: &str| self.layers.properties.get(&format!("rsm.config.{name}")).map(|it| it.trim());
        let reject = |key: &str, message: String| Err(ConfigError::new(key, message));

        let url = self.get(broker::OTTLA_REMOTE_STORAGE_URL);
        let uses_plugin = self.get(broker::REMOTE_LOG_STORAGE_SYSTEM_ENABLE);
        if url.is_none() && !uses_plugin {
            return match self.integer(broker::OTTLA_BACKUP_INTERVAL_MS) {
                1.. => reject(BACKUP_INTERVAL, format!("backups need a store; set {REMOTE_STORAGE_URL}")),
                _ => Ok(None),
            };
        }

        if let Some(class) =
            self.get(broker::REMOTE_LOG_STORAGE_MANAGER_CLASS_NAME).filter(|class| class != AIVEN_PLUGIN)
        {
            return reject(
                PLUGIN_CLASS,
                format!("Ottla can use the remote segments of {AIVEN_PLUGIN}, but not those of {class}"),
            );
        }

        if self
            .layers
            .properties
            .get(METADATA_CLASS)
            .is_some_and(|it| !it.trim().ends_with(".TopicBasedRemoteLogMetadataManager"))
        {
            return reject(METADATA_CLASS, "Ottla finds remote segments only in __remote_log_metadata".into());
        }

        if plugin("encryption.enabled").is_some_and(|it| it.eq_ignore_ascii_case("true")) {
            return reject("rsm.config.encryption.enabled", "Ottla supports only the store's own encryption".into());
        }

        let option = |(name, option): &(&str, &str)| Some(((*option).to_owned(), plugin(name)?.to_owned()));
        let mut options: Vec<_> = PLUGIN_OPTIONS.iter().filter_map(option).collect();
        for pair in self.get(broker::OTTLA_REMOTE_STORAGE_OPTIONS).iter().flat_map(|text| text.split(',')) {
            // The store quotes an unknown name, so a name must not be a part of a mistyped secret.
            let is_name = |name: &str| name.trim().bytes().all(|it| it.is_ascii_alphanumeric() || it == b'_');
            let Some((name, value)) = pair.split_once('=').filter(|(name, _)| is_name(name)) else {
                return reject(OPTIONS, format!("{OPTIONS} must consist of name=value pairs, separated by commas"));
            };
            options.push((name.trim().to_lowercase(), value.trim().to_owned()));
        }

        let from_plugin = || {
            let class = plugin("storage.backend.class")?;
            let (_, scheme, bucket) = PLUGIN_BACKENDS.iter().find(|(name, ..)| class.ends_with(name))?;
            Some(format!("{scheme}{}", plugin(bucket)?))
        };
        if url.is_none() && from_plugin().is_none() {
            let key = "rsm.config.storage.backend.class";
            return reject(key, format!("set {REMOTE_STORAGE_URL}, or {key} and the bucket of that backend"));
        }

        let Some((root, dir)) = url.or_else(from_plugin).as_deref().and_then(split_url) else {
            let message = "must be s3://BUCKET/PREFIX, gs://BUCKET/PREFIX, az://CONTAINER/PREFIX or an absolute path, \
                without credentials or a query";
            return reject(REMOTE_STORAGE_URL, format!("{REMOTE_STORAGE_URL} {message}"));
        };

        Ok(Some(Store { root, key_prefix: dir + plugin("key.prefix").unwrap_or_default(), options }))
    }
}

/// Splits a URL into a [`Store::root`] and a directory, which is empty or ends with `/`.
fn split_url(url: &str) -> Option<(String, String)> {
    let url = url.strip_prefix("file://").unwrap_or(url);
    if url.starts_with('/') {
        return Some((url.to_owned(), String::new()));
    }

    let (scheme, rest) = url.split_once("://")?;
    if !["s3", "gs", "az"].contains(&scheme) || rest.contains(['@', '?', '#']) {
        return None;
    }

    let mut names = rest.split('/').filter(|name| !name.is_empty());
    let root = format!("{scheme}://{}", names.next()?);
    Some((root, names.flat_map(|name| [name, "/"]).collect()))
}

#[cfg(test)]
mod tests {
    use alloc::string::ToString as _;

    use super::*;
    use crate::config::NodeConfig;

    fn store_of(lines: &str) -> Result<Store, String> {
        let pairs = lines.split_whitespace().filter_map(|line| line.split_once('='));
        let config = NodeConfig::from_properties(pairs.map(|(key, value)| (key.into(), value.into())).collect());
        config.map(|it| it.remote_storage.store.unwrap()).map_err(|errors| errors[0].message.to_string())
    }

    #[test]
    fn the_properties_of_the_plugin_name_the_same_objects_as_a_url() {
        let store = store_of(
            "remote.log.storage.system.enable=true rsm.config.key.prefix=kafka/
             rsm.config.storage.backend.class=io.aiven.kafka.tieredstorage.storage.s3.S3Storage
             rsm.config.storage.s3.bucket.name=b rsm.config.storage.s3.region=eu-west-1",
        );
        assert_eq!(
            store,
            store_of("ottla.remote.storage.url=s3://b/kafka ottla.remote.storage.options=region=eu-west-1")
        );
        assert!(store.is_ok());
    }

    #[test]
    fn settings_with_which_remote_segments_would_not_be_found_are_rejected() {
        for name in [PLUGIN_CLASS, METADATA_CLASS, "rsm.config.encryption.enabled"] {
            store_of(&format!("ottla.remote.storage.url=/b {name}=true")).unwrap_err();
        }
    }

    #[test]
    fn no_error_quotes_a_secret() {
        for settings in ["s3://user:secret@b", "s3://b ottla.remote.storage.options=key={a:1,b:secret==}"] {
            assert!(!store_of(&format!("ottla.remote.storage.url={settings}")).unwrap_err().contains("secret"));
        }
    }
}
