//! Checks that imports point down: between the groups of crates, between sibling modules, and between the engine's
//! layers as its `lib.rs` lists them. Also checks that the files of the web pages do not form a cycle.

mod graph;
mod source;
mod web;

use std::collections::BTreeMap;
use std::fs;
use std::path::Path;

use anyhow::{Context as _, Result, ensure};

use self::graph::Graph;
use self::source::{ModulePath, Source};
use crate::workspace::Workspace;

/// The directories in `crates/`, from top to bottom.
const GROUPS: [&str; 3] = ["apps", "drivers", "core"];
/// The heading in the engine's `lib.rs` of the list of its modules, from top to bottom.
const ENGINE_HEADING: &str = "//! # Modules";

pub(crate) fn check(workspace: &Workspace) -> Result<()> {
    let mut problems = Vec::new();
    let mut higher_crates = Vec::new();
    for group in GROUPS {
        let mut names = Vec::new();
        for entry in fs::read_dir(workspace.root.join("crates").join(group))? {
            let dir = entry?.path();
            let name = dir.file_name().unwrap_or_default().to_string_lossy().into_owned();
            let manifest = fs::read_to_string(dir.join("Cargo.toml"))?;
            let upward = higher_crates.iter().filter(|higher| manifest.contains(&format!("\nottla-{higher}.")));
            problems.extend(upward.map(|higher| format!("{name} is in {group}, so it must not depend on {higher}")));

            let graph = Graph::new(&read_crate(&dir.join("src"))?);
            problems.extend(graph.cycles().into_iter().map(|cycle| format!("{name} has an import cycle:\n{cycle}")));
            if name == "engine" {
                let page = fs::read_to_string(dir.join("src/lib.rs"))?;
                let found = graph.layer_violations(&layers(&page));
                problems.extend(found.into_iter().map(|it| format!("engine, by the list in its lib.rs: {it}")));
            }
            names.push(name);
        }
        higher_crates.extend(names);
    }
    let cycles = web::graph(&web::read(&workspace.root.join("web"), "src")?).cycles();
    problems.extend(cycles.into_iter().map(|cycle| format!("web has an import cycle:\n{cycle}")));
    ensure!(problems.is_empty(), "{}", problems.join("\n"));
    Ok(())
}

/// Reads a crate's modules, except those that only tests compile.
fn read_crate(src: &Path) -> Result<BTreeMap<ModulePath, Source>> {
    let mut modules = BTreeMap::new();
    let mut pending = vec![ModulePath::new()];
    while let Some(module) = pending.pop() {
        let base = src.join(module.join("/"));
        let files = [base.join("mod.rs"), base.with_extension("rs"), base.join("lib.rs"), base.join("main.rs")];
        let file =
            files.iter().find(|file| file.exists()).with_context(|| format!("no file for {}", base.display()))?;
        let source = Source::scan(&module, &fs::read_to_string(file)?);
        pending.extend(source.children.iter().map(|child| [module.as_slice(), std::slice::from_ref(child)].concat()));
        modules.insert(module, source);
    }
    Ok(modules)
}

/// Returns the position of each module in the engine's list, whose items start with a module's name.
fn layers(page: &str) -> BTreeMap<&str, usize> {
    let section = page.split_once(ENGINE_HEADING).map_or("", |(_, section)| section);
    let items = section.lines().filter_map(|line| line.strip_prefix("//! - `")?.split_once('`'));
    items.enumerate().map(|(position, (name, _))| (name, position)).collect()
}

#[cfg(test)]
mod tests {
    use super::*;

    fn graph(files: &[(&str, &str)]) -> Graph {
        let path = |name: &str| name.split_terminator("::").map(str::to_owned).collect::<ModulePath>();
        Graph::new(&files.iter().map(|(name, text)| (path(name), Source::scan(&path(name), text))).collect())
    }

    /// Returns the cycles of a crate in which `a` uses `b`, `c` uses `a`, and `b::inner` has this text.
    fn cycles(inner: &str) -> Vec<String> {
        let root = "mod a;\npub mod b;\npub(crate) mod c;\npub use a::{A as Renamed};";
        graph(&[
            ("", root),
            ("a", "use crate::b::B;"),
            ("b", "mod inner;"),
            ("b::inner", inner),
            ("c", "use super::a;"),
        ])
        .cycles()
    }

    #[test]
    fn a_cycle_is_found_however_it_is_written() {
        let texts = [
            "use crate::a::A;",
            "use crate::{b::B, a::{self, A}};",
            "use super::super::a::*;",
            "use crate::Renamed;",
            "fn f() { crate::a::A::<u8>::new() }",
        ];
        for text in texts {
            assert_eq!(cycles(text), ["  a uses b\n  b::inner uses a"], "{text}");
        }
        assert_eq!(cycles("use crate::c::C;"), ["  a uses b\n  b::inner uses c\n  c uses a"]);
    }

    #[test]
    fn parents_comments_and_tests_make_no_cycle() {
        let texts = [
            "use super::B;",
            "/// See [`crate::a::A`].",
            "#[cfg(test)]\nuse crate::a::A;",
            "\n#[cfg(test)]\nmod tests {\n    use super::B;\n    use crate::a::A;\n}",
        ];
        for text in texts {
            assert_eq!(cycles(text), [""; 0], "{text}");
        }
    }

    #[test]
    fn imports_must_follow_a_complete_list() {
        let graph = graph(&[("", "mod a;\nmod b;\nmod c;"), ("a", "use crate::b::B;"), ("b", ""), ("c", "")]);
        let check = |names: &[&str]| {
            let items: String = names.iter().map(|name| format!("//! - `{name}` is a module, like `a`.\n")).collect();
            graph.layer_violations(&layers(&format!("{ENGINE_HEADING}\n//!\n//! Text.\n//!\n{items}")))
        };

        assert_eq!(check(&["a", "b", "c"]), [""; 0]);
        assert_eq!(check(&["b", "c", "a"]), ["a uses b, which is above it"]);
        assert_eq!(check(&["a", "b", "d"]), ["c is not listed", "d does not exist"]);
    }
}
