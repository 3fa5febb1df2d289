//! `--secure`: TLS, authentication and authorization with generated credentials.
//!
//! The flag only creates files and sets ordinary properties, so a cluster that is secured by hand behaves the same.
//! [`properties::enable`] runs before the settings are validated, and [`Secure::prepare`] after, so that invalid
//! settings leave no files behind.

mod bundle;
mod certificate;
mod clients;
mod credentials;
mod files;
pub(crate) mod marker;
mod password;
pub(crate) mod properties;
pub(crate) mod successor;
pub(crate) mod upkeep;

use std::path::{self, Path, PathBuf};

use anyhow::{Context as _, anyhow, ensure};
use ottla_cli::OwnCluster;
use ottla_collections::OrdSet;
use ottla_operations::profiles::format_properties;
use ottla_server::Addresses;
use ottla_server::config::{NodeConfig, Sources};
use ottla_server::join::log_dir_owner;
use ottla_server::restore::{check_restored, is_newly_restored, is_restricted};
use parking_lot::Mutex;

use self::bundle::Bundle;
pub(crate) use self::clients::AdminAccess;
use self::credentials::Credentials;
pub(crate) use self::password::random;
use crate::join::lost_disk;
use crate::start_args::StartArgs;

/// The user with which clients administer the cluster.
const ADMIN_USER: &str = ottla_operations::access::AdminFiles::USER;
/// The user with which nodes log in to each other.
const NODE_USER: &str = ottla_access::Principal::NODE_USER;
/// Kept inside the data directory, so that a container needs only one volume. The storage layer ignores it.
pub(crate) const DEFAULT_DIR: &str = "security";

/// The credentials of a node that runs with `--secure`.
pub(crate) struct Secure {
    /// An absolute path.
    dir: PathBuf,
    /// Those at the start. [`upkeep`] follows later changes.
    credentials: Credentials,
    /// `--join-bundle`.
    given_bundle: Option<PathBuf>,
    /// The host names and addresses that the certificate must list.
    names: Mutex<OrdSet<String>>,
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

        let is_generating = bundle.is_none() && !Credentials::exist(&dir)?;
        let has_data = log_dir_owner(node)?.is_some();
        if is_generating && !has_data {
            lost_disk::check_not_called(node).await?;
        }

        let _lock = files::create_and_lock(&dir)?;
        if let Some(file) = &args.secure.admin_password_file {
            credentials::import_admin_password(&dir, file)?;
        }
        if is_generating && has_data && !is_newly_restored(node) {
            files::write(&dir, files::ADMIN_PENDING, "")?;
        }

        let secure = Self {
            credentials: Credentials::load_or_create(&dir, bundle)?,
            dir,
            given_bundle: bundle.map(Path::to_owned),
            names: Mutex::new(args.secure.tls_names.iter().cloned().collect()),
            is_temporary: args.is_temporary(),
        };
        secure.renew_certificate(node).await?;
        marker::write(node)?;
        properties::add_credentials(sources, &secure.dir, &secure.credentials);

        if secure.is_admin_pending() {
            tracing::info!(
                bundle = %secure.join_bundle().display(),
                "Securing an existing cluster. Copy the bundle, which is secret, to any other nodes, and restart \
                 each with: --secure --join-bundle join.bundle"
            );
        }
        Ok(secure)
    }

    /// Issues a new certificate unless the current one covers all names of `node` and does not expire soon.
    ///
    /// # Errors
    /// Fails if the certificate cannot be issued or written.
    pub(crate) async fn renew_certificate(&self, node: &NodeConfig) -> anyhow::Result<()> {
        let names = ottla_server::own_names(node).await;
        self.names.lock().extend(names);
        self.issue_certificate(&self.credentials.bundle)
    }

    fn issue_certificate(&self, bundle: &Bundle) -> anyhow::Result<()> {
        let mut names = self.names.lock().clone();
        names.extend(bundle.stage_names());
        certificate::renew(&self.dir, &bundle.current.authority()?, names)
    }

    /// Gives the admin of an existing cluster its password, once the node is ready. The bootstrap credentials cannot,
    /// because the cluster may have users, and its active controller may be a node that lacks the password.
    ///
    /// # Errors
    /// The cluster rejects the password. The next start tries again.
    pub(crate) async fn create_pending_admin(&self, node: &Addresses) -> anyhow::Result<()> {
        if !self.is_admin_pending() {
            return Ok(());
        }

        let password = self.credentials.admin_password.as_ref().context("the file admin.password is missing")?;
        let bootstrap = ottla_server::bootstrap_servers(&[node]);
        let properties = properties::node_client(&self.dir, &self.credentials.bundle, &bootstrap);
        let cluster = OwnCluster { bootstrap: &bootstrap, properties: &properties, client_id: "ottla" };
        let created = Box::pin(cluster.set_password(ADMIN_USER, password)).await;
        created.map_err(|error| anyhow!("cannot create the user {ADMIN_USER}: {error}"))?;

        files::remove(&self.dir, files::ADMIN_PENDING)
    }

    fn is_admin_pending(&self) -> bool {
        self.dir.join(files::ADMIN_PENDING).exists()
    }

    /// Writes the client settings with the nodes' login, if the nodes have a listener for clients.
    fn write_node_settings(&self, bundle: &Bundle, nodes: &[&Addresses]) -> anyhow::Result<()> {
        if nodes.iter().all(|node| node.kafka().is_none()) {
            return Ok(());
        }

        let settings = properties::node_client(&self.dir, bundle, &ottla_server::bootstrap_servers(nodes));
        files::write(&self.dir, files::NODE_SETTINGS, &format_properties(&settings))
    }

    /// Confirms the secrets of `nodes`, which are ready, and writes the client settings for their addresses. Returns
    /// `None` if they have no client listener, or have joined the cluster and do not know the admin's password.
    ///
    /// # Errors
    /// Fails if a file cannot be written.
    pub(crate) fn write_client_settings(&self, nodes: &[&Addresses]) -> anyhow::Result<Option<AdminAccess>> {
        files::remove(&self.dir, files::UNCONFIRMED)?;
        self.write_node_settings(&self.credentials.bundle, nodes)?;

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
            admin.save_profile(&self.credentials.bundle.authorities_pem());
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
    let bundle = Bundle::read(&dir.join(files::CLUSTER_SECRETS))?
        .with_context(|| format!("{} does not contain the node's credentials; pass its --secure-dir", dir.display()))?;
    properties::enable(sources).map_err(|errors| anyhow!(errors.join("; ")))?;
    properties::add_credentials(sources, &dir, &Credentials { bundle, admin_password: None });
    Ok(())
}

/// Returns the absolute path of the directory with the credentials.
fn security_dir(node: &NodeConfig, configured: Option<&Path>) -> anyhow::Result<PathBuf> {
    let dir = configured.map_or_else(|| Path::new(&node.metadata_log_dir).join(DEFAULT_DIR), Path::to_owned);
    let dir = path::absolute(dir).context("invalid --secure-dir")?;
    ensure!(dir.to_str().is_some(), "{} is not valid UTF-8; pass a different --secure-dir", dir.display());
    Ok(dir)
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

    let is_existing = !is_restored && log_dir_owner(node)?.is_some();
    if is_existing {
        // The node that creates the credentials must then create the admin, as a client of its own.
        ensure!(
            has_credentials || (node.is_broker && !is_joining),
            "{data} was created without --secure. To secure its cluster, first restart one broker with --secure and \
             without --join. Then copy {DEFAULT_DIR}/{} from its data directory, and restart every other node with \
             --secure --join-bundle FILE",
            files::JOIN_BUNDLE
        );
        return Ok(());
    }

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
