//! Runs a binary as a cluster in test mode, and as the clients of that cluster.

use std::io::{BufRead as _, BufReader};
use std::path::Path;
use std::process::{Child, Command, Stdio};

use anyhow::{Context, Result, ensure};

use super::platform::Platform;
use crate::process::Run as _;

pub(super) struct TestCluster<'a> {
    platform: Platform,
    binary: &'a Path,
    bootstrap_servers: String,
}

impl<'a> TestCluster<'a> {
    /// Starts a cluster, runs `work`, and requires a clean shutdown.
    pub(super) fn run(
        platform: Platform,
        binary: &'a Path,
        nodes: u32,
        work: impl FnOnce(&Self) -> Result<()>,
    ) -> Result<()> {
        let mut start = platform.command(binary, &["start", "--test", "--nodes", &nodes.to_string()])?;
        let mut process = start.stdin(Stdio::null()).stdout(Stdio::piped()).spawn()?;
        let result = wait_until_ready(&mut process)
            .and_then(|bootstrap_servers| work(&Self { platform, binary, bootstrap_servers }));
        Command::new("kill").arg(process.id().to_string()).run()?;
        let status = process.wait()?;
        let path = binary.display();
        result.with_context(|| format!("{path} does not work"))?;
        ensure!(status.success(), "{path} did not shut down cleanly ({status})");
        Ok(())
    }

    /// Runs a client command, whose arguments are separated by spaces, and returns its output.
    pub(super) fn ottla(&self, args: &str) -> Result<String> {
        let mut command = self.platform.command(self.binary, &[])?;
        command.args(args.split(' ')).args(["-b", &self.bootstrap_servers, "--quiet", "--timeout", "5m"]).read()
    }
}

/// Returns the bootstrap servers.
fn wait_until_ready(process: &mut Child) -> Result<String> {
    let ready = process.stdout.as_mut().and_then(|stdout| BufReader::new(stdout).lines().next());
    let ready: serde_json::Value = serde_json::from_str(&ready.context("the node did not start")??)?;
    Ok(ready["bootstrap_servers"].as_str().context("the node reported no address")?.to_owned())
}
