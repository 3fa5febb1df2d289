//! The [defaults](cluster_defaults) that a node has adopted from its cluster, or from a backup.
//!
//! They are saved before the node starts, and apply to every later start, even without `--join` or while no other
//! broker is reachable. Properties that the operator sets take precedence.

use std::fs::{self, File};
use std::io::{self, Write as _};
use std::path::{Path, PathBuf};

use anyhow::{Context as _, bail};
use ottla_server::config::{NodeConfig, Origin, Properties, Sources, cluster_defaults};
use ottla_server::join::{Cluster, describe_defaults, try_describe_defaults};
use ottla_server::peers::Connectors;

use super::{RESTART_TIMEOUT, resolve_node};

const NAME: &str = "ottla.defaults";

/// Returns the configuration for `sources` and the saved defaults. `node` is the configuration without those defaults.
///
/// # Errors
/// The saved defaults are unreadable or invalid.
pub(crate) fn apply(mut sources: Sources, node: &NodeConfig) -> anyhow::Result<NodeConfig> {
    let origin = Origin::Flag(NAME);
    for (name, value) in cluster_defaults::applicable(&read(node)?, &node.properties) {
        tracing::info!("Using the cluster's default {name}={value}");
        sources.put(&name, value, origin.clone());
    }
    resolve_node(&sources)
}

/// Compares the node's defaults with those of the other brokers, and saves the adopted ones. Returns `false` if
/// `cluster` lists no other broker.
///
/// # Errors
/// A new node cannot read the brokers' defaults, or differs from them in a way that can lose data. A node that has
/// joined before only logs warnings, because such differences are normal while a rolling restart changes a property.
pub(super) async fn adopt(
    connectors: &Connectors,
    cluster: &Cluster,
    node: &NodeConfig,
    is_new: bool,
) -> anyhow::Result<bool> {
    let mut others = cluster.brokers.clone();
    others.remove(&node.node_id.get());

    if others.is_empty() {
        return Ok(false);
    }

    let described = if is_new {
        describe_defaults(connectors, &others).await?
    } else {
        match try_describe_defaults(connectors, &others, RESTART_TIMEOUT).await {
            Ok(described) => described,
            Err(error) => {
                tracing::warn!("{error}; starting with the defaults of the previous run");
                return Ok(true);
            }
        }
    };

    let previous = read(node)?;
    let is_partial = !is_new && described.len() < others.len();
    let result = cluster_defaults::compare(&node.properties, &previous, &described, is_partial);
    if is_new && !result.critical.is_empty() {
        bail!(
            "{}. This node could lose data that the cluster retains. Set the same value as on the other brokers; if \
             they all agree, you can leave the property unset",
            result.critical.join("; ")
        );
    }

    for difference in result.critical.iter().chain(&result.harmless) {
        tracing::warn!("{difference}; set the same value on all brokers");
    }

    if result.adopted != previous {
        write(node, &result.adopted).with_context(|| format!("cannot write {}", path(node).display()))?;
    }

    Ok(true)
}

/// Returns no properties if the node has never adopted any.
fn read(node: &NodeConfig) -> anyhow::Result<Properties> {
    let path = path(node);
    let mut saved = Sources::default();
    if path.try_exists().with_context(|| format!("cannot read {}", path.display()))? {
        saved.file(&path)?;
    }
    Ok(saved.iter().map(|(name, entry)| (name.to_owned(), entry.value.clone())).collect())
}

/// Replaces the file atomically and durably.
pub(crate) fn write(node: &NodeConfig, adopted: &Properties) -> io::Result<()> {
    let temporary = path(node).with_extension("defaults.tmp");
    fs::create_dir_all(&node.metadata_log_dir)?;

    let mut file = File::create(&temporary)?;
    adopted.iter().try_for_each(|(name, value)| writeln!(file, "{name}={value}"))?;
    file.sync_all()?;
    fs::rename(&temporary, path(node))?;
    File::open(&node.metadata_log_dir)?.sync_all()
}

fn path(node: &NodeConfig) -> PathBuf {
    Path::new(&node.metadata_log_dir).join(NAME)
}
