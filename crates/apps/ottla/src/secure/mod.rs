//! `--secure`: TLS, authentication and authorization with generated credentials.
//!
//! The flag only creates files and sets ordinary properties, so a cluster that is secured by hand behaves the same.
//! [`properties::enable`] runs before the settings are validated, and [`Secure::prepare`] after, so that invalid
//! settings leave no files behind.

mod certificate;
mod clients;
mod credentials;
mod files;
pub(crate) mod marker;
pub(crate) mod properties;

use std::path::{self, Path, PathBuf};

use anyhow::{Context as _, anyhow, ensure};
use ottla_server::Addresses;
use ottla_server::config::{NodeConfig, Sources};
use ottla_server::join::log_dir_owner;
use ottla_server::quorum_recovery::Recovery;
use ottla_server::restore::{check_restored, is_newly_restored, is_restricted};

pub(crate) use self::clients::AdminAccess;
use self::credentials::Credentials;
pub(crate) use self::credentials::random;
use crate::join::lost_disk;
use crate::start_args::StartArgs;

/// The user with which clients administer the cluster.
const ADMIN_USER: &str = "admin";
/// The user with which nodes log in to each other.
const NODE_USER: &str = "ottla-node";
/// Kept inside the data directory, so that a container needs only one volume. The storage layer ignores it.
const DEFAULT_DIR: &str = "security";

/// The credentials of a node that runs with `--secure`.
pub(crate) struct Secure {
    /// An absolute path.
    dir: PathBuf,
    credentials: Credentials,
    tls_names: Vec<String>,
    is_temporary: bool,
}

impl Secure {
    /// Loads or creates the credentials, issues the node's certificate if necessary, and adds both to `sources`.
    ///
    /// # Errors
    /// Fails if the data directory cannot be secured, if credentials are missing, or if a file is unusable.
    pub(crate) async fn prepare(args: &StartArgs, node: &NodeConfig, sources: &mut Sources) -> anyhow::Result<Self> {
        properties::check_http(node)?;
        let dir = security_dir(node, args.secure.secure_dir.as_deref())?;
        let bundle = args.secure.join_bundle.as_deref();
        check_start(node, &dir, bundle, !args.join.is_empty())?;

        if args.join.is_empty() && !Credentials::exist(&dir)? && log_dir_owner(node)?.is_none() {
            lost_disk::check_not_called(node).await?;
        }

        let _lock = files::create_and_lock(&dir)?;
        let credentials = Credentials::load_or_create(&dir, bundle)?;
        let tls_names = args.secure.tls_names.clone();
        let secure = Self { dir, credentials, tls_names, is_temporary: args.is_temporary() };
        secure.renew_certificate(node).await?;
        marker::write(node)?;
        properties::add_credentials(sources, &secure.dir, &secure.credentials);
        Ok(secure)
    }

    /// Issues a new certificate unless the current one covers all names of `node` and does not expire soon.
    ///
    /// # Errors
    /// Fails if the certificate cannot be issued or written.
    pub(crate) async fn renew_certificate(&self, node: &NodeConfig) -> anyhow::Result<()> {
        let mut names = ottla_server::own_names(node).await;
        names.extend(self.tls_names.iter().cloned());
        certificate::renew(&self.dir, &self.credentials.authority, names)
    }

    /// Writes the admin's client settings for the addresses that `nodes` have bound. Returns `None` if the node has no
    /// client listener, or if it joined the cluster and therefore does not know the admin's password.
    ///
    /// # Errors
    /// Fails if a file cannot be written.
    pub(crate) fn write_client_settings(&self, nodes: &[&Addresses]) -> anyhow::Result<Option<AdminAccess>> {
        let has_clients = nodes.iter().any(|node| node.kafka().is_some());
        let password = if has_clients { self.credentials.admin_password.as_ref() } else { None };
        let Some(password) = password else {
            tracing::info!(
                ca = %self.dir.join(files::AUTHORITY).display(),
                "Clients need TLS and a login; the admin's credentials are on the node that created the cluster"
            );
            return Ok(None);
        };

        let mut admin = AdminAccess::write(&self.dir, password, nodes)?;
        if !self.is_temporary {
            admin.save_profile(self.credentials.authority.certificate_pem());
        }

        Ok(Some(admin))
    }

    /// Returns the file that another node needs in order to join.
    pub(crate) fn join_bundle(&self) -> PathBuf {
        self.dir.join(files::JOIN_BUNDLE)
    }
}

/// Adds the settings of `--secure` to `sources` if the node has run with that flag. Changes no file.
///
/// # Errors
/// Fails if the credentials are missing, or if a setting conflicts with them.
pub(crate) fn add_existing(node: &NodeConfig, dir: Option<&Path>, sources: &mut Sources) -> anyhow::Result<()> {
    if marker::find(node).is_none() {
        return Ok(());
    }

    let dir = security_dir(node, dir)?;
    let credentials = Credentials::read(&dir.join(files::CLUSTER_SECRETS))?
        .with_context(|| format!("{} does not contain the node's credentials; pass its --secure-dir", dir.display()))?;
    properties::enable(sources).map_err(|errors| anyhow!(errors.join("; ")))?;
    properties::add_credentials(sources, &dir, &credentials);
    Ok(())
}

/// Returns the absolute path of the directory with the credentials.
fn security_dir(node: &NodeConfig, configured: Option<&Path>) -> anyhow::Result<PathBuf> {
    let dir = configured.map_or_else(|| Path::new(&node.metadata_log_dir).join(DEFAULT_DIR), Path::to_owned);
    let dir = path::absolute(dir).context("invalid --secure-dir")?;
    ensure!(dir.to_str().is_some(), "{} is not valid UTF-8; pass a different --secure-dir", dir.display());
    Ok(dir)
}

/// Returns whether a node that has data may belong to a cluster with other nodes.
fn may_have_peers(node: &NodeConfig) -> bool {
    let is_alone = || Recovery::open(node.clone(), true).is_ok_and(|stored| !stored.has_peers());
    node.quorum.endpoints().next().is_some() || (node.listeners.iter().any(|it| it.is_controller) && !is_alone())
}

/// Rejects a start that would separate the node from its cluster or lock out its clients.
fn check_start(node: &NodeConfig, dir: &Path, bundle: Option<&Path>, is_joining: bool) -> anyhow::Result<()> {
    let has_credentials = bundle.is_some() || Credentials::exist(dir)?;
    let data = &node.metadata_log_dir;
    check_restored(node)?;

    let is_restored = is_newly_restored(node);
    // A generated password would not replace that of the restored admin.
    ensure!(
        !(is_restored && is_restricted(node)) || has_credentials || dir.join(files::ADMIN_PASSWORD).exists(),
        "{data} was restored with the source's users; pass your copy of its security directory as --secure-dir. If \
         that is lost, write the admin's password to {}, and give all clients the new {}",
        dir.join(files::ADMIN_PASSWORD).display(),
        files::AUTHORITY
    );

    if marker::find(node).is_some() {
        ensure!(
            has_credentials,
            "{data} was secured with --secure, but {} does not contain its credentials; restore that directory, or \
             pass the previous --secure-dir",
            dir.display()
        );

        return Ok(());
    }

    // Existing data can be secured only if the node has no peers. Such a node can safely change the names and protocols
    // of its listeners, because it registers them again at every start.
    ensure!(
        is_restored || log_dir_owner(node)?.is_none() || !may_have_peers(node),
        "{data} was created without --secure and may belong to a cluster with other nodes, which could no longer \
         reach this one. To secure a running cluster, see the section on migration in docs/reference/security.md"
    );
    ensure!(
        has_credentials || !is_joining,
        "--secure --join needs the cluster's credentials; copy {DEFAULT_DIR}/{} from the data directory of one of its \
         nodes, and add --join-bundle FILE",
        files::JOIN_BUNDLE
    );

    // The voters must share one certificate authority. If each created its own, none would trust the others.
    let has_other_voters = node.quorum.endpoints().count() > usize::from(node.is_controller);
    ensure!(
        has_credentials || !has_other_voters,
        "--secure cannot create credentials for a quorum of several nodes; start the first node without other \
         controllers in its settings, and add the others with --join and --join-bundle"
    );

    Ok(())
}
