//! The container images.

use std::ffi::OsString;
use std::fs;
use std::path::Path;
use std::process::{Command, Stdio};

use anyhow::{Context, Result};

use super::{NOTICES, SBOM, VERSION};
use crate::process::Run as _;
use crate::tools::{self, BUSYBOX};
use crate::workspace::Workspace;

/// Empty while the repository has no public address.
const REPOSITORY: &str = env!("CARGO_PKG_REPOSITORY");
/// Each image's name, and the options with which `deploy/image/build` builds it.
const IMAGES: [(&str, &[&str]); 2] = [("ottla", &[]), ("ottla-compat", &["--compat"])];

pub(super) fn require_tools() -> Result<()> {
    let engine = Command::new(builder()).arg("info").stdout(Stdio::null()).run();
    engine.context("images need Docker or BUILDER=podman; to skip them: cargo xtask dist archives packages")?;
    tools::require([BUSYBOX])
}

/// Builds the images from an unpacked archive for this machine, and saves them in `dist` for `docker load`.
pub(super) fn build(workspace: &Workspace, archive: &Path, dist: &Path) -> Result<()> {
    let containerfile = archive.join("Containerfile");
    for (name, options) in IMAGES {
        let tag = format!("localhost/{name}:{VERSION}");
        let script = workspace.root.join("deploy/image/build");
        workspace.command(script, options).arg(archive.join("ottla")).arg(&tag).run()?;
        fs::write(&containerfile, release_layer(&tag))?;
        let mut build = Command::new(builder());
        // Podman's default format would drop the health check.
        build.env("BUILDAH_FORMAT", "docker");
        build.args(["build", "--quiet", "--tag", &tag, "--file"]).arg(&containerfile).arg(archive).run()?;
        let run = ["run", "--rm", "--network=none", "--entrypoint=ottla", &tag, "--version"];
        Command::new(builder()).args(run).run()?;
        let file = dist.join(format!("{name}-{VERSION}-image-{}.tar", std::env::consts::ARCH));
        Command::new(builder()).args(["save", &tag]).stdout(fs::File::create(file)?).run()?;
    }
    Ok(())
}

/// Returns a Containerfile that adds the licences and the labels of a release to an image.
fn release_layer(image: &str) -> String {
    let mut labels = format!("org.opencontainers.image.version={VERSION}");
    if !REPOSITORY.is_empty() {
        labels.push_str(&format!(" org.opencontainers.image.source={REPOSITORY}"));
    }

    format!("FROM {image}\nCOPY LICENSE {NOTICES} {SBOM} /usr/share/doc/ottla/\nLABEL {labels}\n")
}

fn builder() -> OsString {
    std::env::var_os("BUILDER").unwrap_or_else(|| "docker".into())
}
