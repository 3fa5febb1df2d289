//! shellcheck, `go vet` and mypy, for every file that `.config/exempt-files.txt` does not list.
//!
//! The list is a file, because a shallow checkout has no history that could tell how old a file is.

use std::collections::BTreeSet;
use std::fs::{self, File};
use std::io::Read as _;
use std::path::{Path, PathBuf};

use anyhow::{Context as _, Result, ensure};

use crate::process::Run as _;
use crate::tools;
use crate::workspace::Workspace;

const EXEMPT_LIST: &str = ".config/exempt-files.txt";
/// Linux reads no more of a shebang.
const MAX_SHEBANG_BYTES: u64 = 256;

#[derive(Debug, Clone, Copy, PartialEq, Eq)]
enum Language {
    Shell,
    Go,
    Python,
}

pub(crate) fn shellcheck(workspace: &Workspace) -> Result<()> {
    let scripts = added_files(workspace, Language::Shell)?;
    if scripts.is_empty() {
        return Ok(());
    }

    workspace.command("shellcheck", &["--external-sources", "--source-path=SCRIPTDIR"]).args(scripts).run()
}

/// `go vet` takes whole packages, so this drops its findings in the exempt files of a package.
pub(crate) fn go_vet(workspace: &Workspace) -> Result<()> {
    let exempt = exempt_files(workspace)?;
    let files = added_files(workspace, Language::Go)?;
    let packages = BTreeSet::from_iter(files.iter().filter_map(|file| file.parent()));

    for package in packages {
        let mut vet = workspace.command("go", &["vet", "."]);
        let output = vet.current_dir(workspace.root.join(package)).output().context("cannot start go")?;
        if output.status.success() {
            continue;
        }

        let report = String::from_utf8_lossy(&output.stderr);
        ensure!(
            has_only_exempt_findings(&report, package, &exempt),
            "go vet failed in {}:\n{report}",
            package.display()
        );
    }

    Ok(())
}

/// Checks each file on its own, because one run of mypy cannot take two scripts with the same name.
pub(crate) fn mypy(workspace: &Workspace) -> Result<()> {
    let mut sources = added_files(workspace, Language::Python)?;
    sources.retain(|source| !is_python_test(source));

    for source in sources {
        let mut mypy = workspace.command(tools::mypy(workspace)?, &["--config-file", ".config/mypy.ini"]);
        mypy.arg("--cache-dir").arg(workspace.target.join("mypy")).arg(source).run()?;
    }

    Ok(())
}

/// Returns the files in a language that are not exempt, relative to the root. They include uncommitted ones.
fn added_files(workspace: &Workspace, language: Language) -> Result<Vec<PathBuf>> {
    let exempt = exempt_files(workspace)?;
    let names = workspace.command("git", &["ls-files", "-z", "--cached", "--others", "--exclude-standard"]).read()?;

    let mut added = Vec::new();
    for file in names.split_terminator('\0').map(PathBuf::from) {
        // Git also lists links, and files whose deletion is not staged.
        let path = workspace.root.join(&file);
        if exempt.contains(&file) || path.is_symlink() || !path.is_file() {
            continue;
        }

        if language_of(&path)? == Some(language) {
            added.push(file);
        }
    }

    Ok(added)
}

fn exempt_files(workspace: &Workspace) -> Result<BTreeSet<PathBuf>> {
    let list =
        fs::read_to_string(workspace.root.join(EXEMPT_LIST)).with_context(|| format!("cannot read {EXEMPT_LIST}"))?;
    let files = BTreeSet::from_iter(list.lines().filter(|line| !line.starts_with('#')).map(PathBuf::from));

    // A stale entry would exempt the next file with that name.
    for file in &files {
        ensure!(workspace.root.join(file).exists(), "{} does not exist; remove it from {EXEMPT_LIST}", file.display());
    }

    Ok(files)
}

fn language_of(path: &Path) -> Result<Option<Language>> {
    match path.extension().and_then(|extension| extension.to_str()) {
        Some("sh" | "bash") => Ok(Some(Language::Shell)),
        Some("go") => Ok(Some(Language::Go)),
        Some("py") => Ok(Some(Language::Python)),
        _ => {
            let mut start = Vec::new();
            File::open(path)?.take(MAX_SHEBANG_BYTES).read_to_end(&mut start)?;
            Ok(language_of_shebang(&String::from_utf8_lossy(&start)))
        }
    }
}

fn language_of_shebang(text: &str) -> Option<Language> {
    let shebang = text.lines().next()?.strip_prefix("#!")?;

    // The interpreter is either the program, or an argument of `env`.
    shebang.split_whitespace().find_map(|word| match word.rsplit('/').next()? {
        "sh" | "bash" | "dash" | "ksh" => Some(Language::Shell),
        name if name.starts_with("python") => Some(Language::Python),
        _ => None,
    })
}

fn is_python_test(file: &Path) -> bool {
    let name = file.file_name().unwrap_or_default().to_string_lossy();
    name.starts_with("test_") || name == "conftest.py" || file.iter().any(|directory| directory == "tests")
}

/// Returns whether a failure of `go vet` is due to exempt files alone. A finding starts with `FILE:`, whereas the
/// error of a package that does not compile starts with `vet:`.
fn has_only_exempt_findings(report: &str, package: &Path, exempt: &BTreeSet<PathBuf>) -> bool {
    let is_progress = |line: &str| line.starts_with('#') || line.starts_with("go: downloading");
    let is_exempt = |line: &str| line.split_once(':').is_some_and(|(file, _)| exempt.contains(&package.join(file)));

    report.lines().any(is_exempt) && report.lines().all(|line| is_progress(line) || is_exempt(line))
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_shebang_tells_the_language_of_a_script() {
        for (text, language) in [
            ("#!/bin/sh -e\n", Some(Language::Shell)),
            ("#!/usr/bin/env bash\n", Some(Language::Shell)),
            ("#!/usr/bin/env -S python3 -u\n", Some(Language::Python)),
            ("#!/usr/bin/env node\n// bash\n", None),
            ("#![no_std]\n", None),
            ("Run it with sh\n", None),
        ] {
            assert_eq!(language_of_shebang(text), language, "{text}");
        }
    }

    #[test]
    fn the_harness_of_the_tests_is_source() {
        assert!(is_python_test(Path::new("conformance/tests/security/users.py")));
        assert!(is_python_test(Path::new("examples/testing/python/test_orders.py")));
        assert!(!is_python_test(Path::new("conformance/harness/kafka_tests/build.py")));
    }

    #[test]
    fn go_vet_may_fail_only_because_of_findings_in_exempt_files() {
        let exempt = BTreeSet::from([PathBuf::from("client/old.go")]);
        let passes = |report| has_only_exempt_findings(report, Path::new("client"), &exempt);

        assert!(passes("go: downloading a v1\n# client\n./old.go:5:2: unreachable code\n"));
        assert!(!passes("old.go:5:2: unreachable code\nnew.go:5:2: unreachable code\n"));
        assert!(!passes("# client\nvet: ./old.go:5:2: undefined: a\n"));
        assert!(!passes(""));
    }
}
