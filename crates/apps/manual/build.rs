//! Makes Cargo rebuild the crate when a file is added to the manual. The compiler tracks only those that it has read.

fn main() {
    println!("cargo::rerun-if-changed=build.rs");

    // Debug builds read the files from disk at runtime.
    if std::env::var_os("CARGO_CFG_DEBUG_ASSERTIONS").is_none() {
        println!("cargo::rerun-if-changed=docs");
        println!("cargo::rerun-if-changed=deploy");
    }
}
