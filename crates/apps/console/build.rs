//! Makes Cargo rebuild the crate when the embedded web bundle changes.

use std::fs;

/// A symbolic link to `web/dist`. `cargo package` follows it, so in the published crate this is a directory.
const BUNDLE: &str = "bundle";

fn main() {
    println!("cargo::rerun-if-changed=build.rs");
    // The link must resolve now: a debug build serves only the files below its real path, and Cargo treats a missing
    // directory as changed on every build. This fails in a read-only source tree, which cannot gain a bundle either.
    let _ = fs::read_link(BUNDLE).and_then(fs::create_dir_all);
    // Debug builds read the bundle from disk at runtime.
    if std::env::var_os("CARGO_CFG_DEBUG_ASSERTIONS").is_none() {
        println!("cargo::rerun-if-changed={BUNDLE}");
    }
}
