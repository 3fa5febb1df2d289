//! Makes Cargo rebuild the crate when the embedded web bundle changes.

const BUNDLE: &str = "../../../web/dist";

fn main() {
    println!("cargo::rerun-if-changed=build.rs");
    // Debug builds read the bundle from disk at runtime.
    if std::env::var_os("CARGO_CFG_DEBUG_ASSERTIONS").is_none() {
        // Cargo treats a missing directory as changed on every build, so create it. In a read-only source tree,
        // creating the directory fails. The only consequence is extra rebuilds.
        let _ = std::fs::create_dir_all(BUNDLE);
        println!("cargo::rerun-if-changed={BUNDLE}");
    }
}
