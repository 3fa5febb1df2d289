//! Lists the software that the binaries contain, with its licences.

use std::collections::{BTreeMap, BTreeSet};
use std::fs;
use std::path::{Path, PathBuf};

use anyhow::{Context, Result, ensure};
use serde_json::Value;

use super::platform::Platform;
use crate::process::Run as _;
use crate::web;
use crate::workspace::Workspace;

/// The names of licence files start with one of these, in any case.
const LICENSE_FILES: [&str; 5] = ["copying", "copyright", "licence", "license", "notice"];
/// The directories in which a package may keep the licence of code that it has copied from elsewhere.
const SOURCE_DIRS: [&str; 2] = ["src", "third_party"];

/// The code that is part of a package, but has other authors: the package, and the code's name, licence and origin.
const EMBEDDED: [(&str, &str, &str, Origin); 12] = [
    ("libmimalloc-sys", "mimalloc", "MIT", Origin::File("mimalloc/LICENSE")),
    ("lz4-sys", "lz4", "BSD-2-Clause", Origin::File("liblz4/lib/LICENSE")),
    ("ring", "BoringSSL", "Apache-2.0", Origin::File("LICENSE-BoringSSL")),
    ("zstd-sys", "zstd", "BSD-3-Clause", Origin::File("zstd/LICENSE")),
    ("ottla", "Rust standard library", "MIT OR Apache-2.0", Origin::Authors("The Rust Project Developers")),
    ("ottla", "musl", "MIT", Origin::Authors("Rich Felker, et al.")),
    ("ottla", "Zig compiler-rt", "MIT", Origin::Authors("Zig contributors")),
    ("ottla", "LLVM libunwind", "Apache-2.0 WITH LLVM-exception", Origin::Authors("The LLVM Project")),
    ("ottla-protocol", "Apache Kafka message definitions", "Apache-2.0", Origin::Authors(APACHE)),
    ("xz-decompress", "xzwasm", "MIT", Origin::Authors("Steve Sanderson")),
    ("xz-decompress", "walloc", "MIT", Origin::Authors("Igalia, S.L.")),
    ("xz-decompress", "xz-embedded", "LicenseRef-public-domain", Origin::Authors("Lasse Collin and Igor Pavlov")),
];
const APACHE: &str = "The Apache Software Foundation (https://www.apache.org/)";

enum Origin {
    /// A licence file, relative to the package's directory.
    File(&'static str),
    Authors(&'static str),
}

/// Components by their id, which for a package is its package URL.
pub(super) type Components = BTreeMap<String, Component>;

#[derive(Default)]
pub(super) struct Component {
    pub(super) name: String,
    pub(super) version: Option<String>,
    /// An SPDX expression.
    pub(super) license: String,
    pub(super) authors: Option<String>,
    pub(super) url: Option<String>,
    pub(super) license_texts: Vec<String>,
    /// The ids of the components that this one uses or contains.
    pub(super) dependencies: BTreeSet<String>,
    /// Whether this is a crate of this repository.
    pub(super) is_own: bool,
    dir: PathBuf,
}

/// Returns the components of all platforms.
pub(super) fn list(workspace: &Workspace) -> Result<Components> {
    let mut components = crates(workspace)?;
    for (id, package) in npm_packages(workspace)? {
        find(&mut components, "ottla-console")?.dependencies.insert(id.clone());
        components.insert(id, package);
    }
    for (package, name, license, origin) in EMBEDDED {
        let id = format!("{package}/{name}");
        let package = find(&mut components, package)?;
        package.dependencies.insert(id.clone());
        let mut code = Component { name: name.to_owned(), license: license.to_owned(), ..Component::default() };
        // The versions of `lz4-sys` and `zstd-sys` end in those of their libraries: `1.11.1+lz4-1.10.0`.
        let suffix = package.version.as_ref().and_then(|version| version.split_once(&format!("+{name}")));
        code.version = suffix.map(|(_, version)| version.trim_start_matches(['-', '.']).to_owned());
        match origin {
            Origin::File(path) => code.license_texts.push(read(&package.dir.join(path))?),
            Origin::Authors(authors) => code.authors = Some(authors.to_owned()),
        }
        components.insert(id, code);
    }
    // Some packages name their licence without including it. The Rust toolchain has the standard texts.
    let sysroot = PathBuf::from(workspace.command("rustc", &["--print", "sysroot"]).read()?);
    for component in components.values_mut().filter(|component| component.license_texts.is_empty()) {
        let ids = component.license.split(' ').filter(|word| !matches!(*word, "AND" | "OR" | "WITH"));
        for id in ids.filter(|id| !id.starts_with("LicenseRef-")) {
            let text = read(&sysroot.join(format!("share/doc/rust/licenses/{id}.txt")));
            component.license_texts.push(text.with_context(|| format!("{} has no licence file", component.name))?);
        }
    }
    Ok(components)
}

/// Returns the id of a crate or an npm package.
pub(super) fn package_url(registry: &str, name: &str, version: &str) -> String {
    format!("pkg:{registry}/{}@{}", name.replace('@', "%40"), version.replace('+', "%2B"))
}

/// Returns the crates that are linked into the binary. `cargo metadata` alone would also list those that only tests,
/// build scripts, macros or unused features need.
fn crates(workspace: &Workspace) -> Result<Components> {
    let mut tree = workspace.command("cargo", &["tree", "--locked", "--package", "ottla", "--prefix", "depth"]);
    tree.args(["--edges", "normal,no-proc-macro", "--format", " {p}"]);
    let mut metadata = workspace.command("cargo", &["metadata", "--locked", "--format-version", "1"]);
    for platform in Platform::ALL {
        tree.args(["--target", platform.target()]);
        metadata.args(["--filter-platform", platform.target()]);
    }
    let mut graph = parse_tree(&tree.read()?);
    let metadata: Value = serde_json::from_str(&metadata.read()?)?;
    let mut crates = Components::new();
    for package in metadata["packages"].as_array().into_iter().flatten() {
        let name = required(package, "name")?;
        let version = required(package, "version")?;
        let id = package_url("cargo", name, version);
        let Some(dependencies) = graph.remove(&id) else { continue };
        let is_listed = package["links"].is_null() || EMBEDDED.iter().any(|(listed, ..)| *listed == name);
        ensure!(is_listed, "{name} links a native library; add that library to EMBEDDED in {}", file!());
        let dir = Path::new(required(package, "manifest_path")?).with_file_name("");
        let authors: Vec<&str> =
            package["authors"].as_array().into_iter().flatten().filter_map(Value::as_str).collect();
        let component = Component {
            name: name.to_owned(),
            version: Some(version.to_owned()),
            // Old crates separate alternatives with a slash.
            license: required(package, "license")?.split('/').map(str::trim).collect::<Vec<_>>().join(" OR "),
            authors: (!authors.is_empty()).then(|| authors.join(", ")),
            url: package["repository"].as_str().filter(|url| !url.is_empty()).map(str::to_owned),
            license_texts: license_texts(&dir, false)?,
            dependencies,
            is_own: package["source"].is_null(),
            dir,
        };
        crates.insert(id, component);
    }
    ensure!(graph.is_empty(), "cargo metadata does not describe {:?}", graph.keys());
    Ok(crates)
}

/// Returns each crate's dependencies, from lines of the form `DEPTH NAME vVERSION`.
fn parse_tree(tree: &str) -> BTreeMap<String, BTreeSet<String>> {
    let mut graph = BTreeMap::<String, BTreeSet<String>>::new();
    let mut ancestors: Vec<String> = Vec::new();
    for line in tree.lines() {
        let [depth, name, version, ..] = line.split(' ').collect::<Vec<_>>()[..] else { continue };
        let id = package_url("cargo", name, version.trim_start_matches('v'));
        ancestors.truncate(depth.parse().unwrap_or_default());
        if let Some(parent) = ancestors.last() {
            graph.entry(parent.clone()).or_default().insert(id.clone());
        }
        graph.entry(id.clone()).or_default();
        ancestors.push(id);
    }
    graph
}

/// Returns the packages in the web bundle.
fn npm_packages(workspace: &Workspace) -> Result<Components> {
    web::install_packages(workspace)?;
    let web = workspace.root.join("web");
    let lock: Value = serde_json::from_str(&read(&web.join("package-lock.json"))?)?;
    let mut packages = Components::new();
    for (path, entry) in lock["packages"].as_object().into_iter().flatten() {
        if path.is_empty() || entry["dev"] == true || entry["devOptional"] == true {
            continue;
        }
        let dir = web.join(path);
        let package: Value = serde_json::from_str(&read(&dir.join("package.json"))?)?;
        let name = required(&package, "name")?;
        let version = required(&package, "version")?;
        let component = Component {
            name: name.to_owned(),
            version: Some(version.to_owned()),
            license: required(&package, "license")?.to_owned(),
            authors: package["author"].as_str().or(package["author"]["name"].as_str()).map(str::to_owned),
            url: Some(format!("https://www.npmjs.com/package/{name}")),
            license_texts: license_texts(&dir, false)?,
            dir,
            ..Component::default()
        };
        packages.insert(package_url("npm", name, version), component);
    }
    Ok(packages)
}

/// Reads the licence files in `dir`, and below it in source directories.
fn license_texts(dir: &Path, is_source_dir: bool) -> Result<Vec<String>> {
    let mut paths = fs::read_dir(dir)?.map(|entry| Ok(entry?.path())).collect::<Result<Vec<_>>>()?;
    paths.sort_unstable();
    let mut texts = Vec::new();
    for path in paths {
        let name = path.file_name().unwrap_or_default().to_string_lossy().to_lowercase();
        if path.is_dir() {
            if is_source_dir || SOURCE_DIRS.contains(&name.as_str()) {
                texts.extend(license_texts(&path, true)?);
            }
        } else if LICENSE_FILES.iter().any(|prefix| name.starts_with(prefix)) && !name.ends_with(".rs") {
            texts.push(read(&path)?);
        }
    }
    Ok(texts)
}

fn find<'a>(components: &'a mut Components, name: &str) -> Result<&'a mut Component> {
    let component = components.values_mut().find(|component| component.name == name);
    component.with_context(|| format!("{name} is no longer a dependency; remove it from {}", file!()))
}

fn required<'a>(package: &'a Value, field: &str) -> Result<&'a str> {
    package[field].as_str().with_context(|| format!("the package {} has no {field}", package["name"]))
}

fn read(path: &Path) -> Result<String> {
    fs::read_to_string(path).with_context(|| format!("cannot read {}", path.display()))
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_tree_keeps_the_dependencies_of_repeated_crates() {
        let graph = parse_tree("0 a v1.0.0 (/a)\n1 b v2.0.0\n2 c v3.0.0+x\n1 c v3.0.0+x\n\n0 a v1.0.0\n1 b v2.0.0 (*)");
        let dependencies = |id: &str| graph[id].iter().map(String::as_str).collect::<Vec<_>>();
        assert_eq!(dependencies("pkg:cargo/a@1.0.0"), ["pkg:cargo/b@2.0.0", "pkg:cargo/c@3.0.0%2Bx"]);
        assert_eq!(dependencies("pkg:cargo/b@2.0.0"), ["pkg:cargo/c@3.0.0%2Bx"]);
        assert!(dependencies("pkg:cargo/c@3.0.0%2Bx").is_empty());
    }
}
