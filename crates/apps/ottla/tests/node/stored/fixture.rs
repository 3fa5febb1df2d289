//! Finds and unpacks the fixtures.

use std::fs;
use std::path::Path;
use std::process::Command;

use super::contents::Contents;
use super::node::StoredNode;
use crate::testkit::TempDir;

const FIXTURES: &str = concat!(env!("CARGO_MANIFEST_DIR"), "/testdata/stored");

/// A temporary copy of a fixture.
pub(super) struct Fixture {
    dir: TempDir,
    pub(super) contents: Contents,
}

impl Fixture {
    /// Unpacks the fixture of this kind from each version that has one.
    pub(super) fn all(kind: &str) -> impl Iterator<Item = Self> {
        let versions = fs::read_dir(FIXTURES).unwrap().map(|entry| entry.unwrap().path());
        let mut archives = Vec::from_iter(versions.map(|version| version.join(format!("{kind}.tar.gz"))));
        archives.retain(|archive| archive.exists());
        archives.sort();
        assert!(!archives.is_empty(), "no version has the fixture {kind}");

        archives.into_iter().map(|archive| Self::unpack(&archive))
    }

    fn unpack(archive: &Path) -> Self {
        eprintln!("Opening {}", archive.display());
        let dir = TempDir::new("stored");
        let status = Command::new("tar").arg("-xzf").arg(archive).current_dir(dir.path()).status().unwrap();
        assert!(status.success());

        let contents = serde_json::from_slice(&fs::read(dir.join("contents.json")).unwrap()).unwrap();
        Self { dir, contents }
    }

    pub(super) fn path(&self, name: &str) -> String {
        self.dir.join(name)
    }

    pub(super) fn store_setting(&self) -> String {
        format!("--set=ottla.remote.storage.url={}", self.path("store"))
    }

    /// Starts a node on one of the fixture's data directories.
    pub(super) fn start(&self, data: &str, flags: &[&str]) -> StoredNode {
        StoredNode::start(&self.dir, data, flags)
    }
}
