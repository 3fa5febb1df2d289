//! Creates new secrets beside those in use, for the operator to hand out.

use std::path::{Path, PathBuf};

use anyhow::{Context as _, ensure};

use super::bundle::{Bundle, Secrets, Stage};
use super::files::{self, AUTHORITY, CLUSTER_SECRETS, NEXT_BUNDLE};

/// The new files wait here, in the security directory. Clients must trust them before any node gets them.
const STAGING_DIR: &str = "new";

/// Writes the successor of the secrets in `dir`, and a file with both authorities. Returns their directory.
///
/// # Errors
/// `dir` has no secrets, new ones exist already, or a file is unusable.
pub(crate) fn stage(dir: &Path) -> anyhow::Result<PathBuf> {
    let mut bundle = Bundle::read(&dir.join(CLUSTER_SECRETS))?.with_context(|| {
        format!("{} has no {CLUSTER_SECRETS}; pass the --data or --secure-dir of a node with --secure", dir.display())
    })?;
    ensure!(
        bundle.stage() == Stage::Settled,
        "the nodes are still switching to the last new secrets; this node's log names those that it waits for"
    );

    let staging = dir.join(STAGING_DIR);
    let _lock = files::create_and_lock(&staging)?;
    let staged = Bundle::read(&staging.join(NEXT_BUNDLE))?;
    ensure!(
        staged.is_none_or(|staged| bundle.successor_in(&staged).is_none()),
        "{} has new secrets from an earlier run, which clients may trust already. To use them, continue as in \
         `ottla docs operate/security`. If someone who must lose access could read them, delete that directory, and \
         run this command again",
        staging.display()
    );

    let successor = Secrets::generate(Some(&bundle.current))?;
    files::write(&staging, NEXT_BUNDLE, &Bundle::new(successor.clone()).to_text())?;
    bundle.other = Some(successor);
    files::write(&staging, AUTHORITY, &bundle.authorities_pem())?;
    Ok(staging)
}
