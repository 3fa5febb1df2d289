//! The imports between the TypeScript files of the web pages, including type-only and dynamic imports.
//!
//! This relies on Prettier's layout instead of a parser.

use std::collections::BTreeMap;
use std::fs;
use std::path::Path;

use anyhow::Result;

use super::graph::Graph;
use super::source::Source;

/// Returns the text of each TypeScript file under `dir`, keyed by its path from `root` without the extension.
pub(super) fn read(root: &Path, dir: &str) -> Result<BTreeMap<String, String>> {
    let mut files = BTreeMap::new();
    for entry in fs::read_dir(root.join(dir))? {
        let path = format!("{dir}/{}", entry?.file_name().to_string_lossy());
        if root.join(&path).is_dir() {
            files.extend(read(root, &path)?);
        } else if let Some((name, "ts" | "tsx")) = path.rsplit_once('.') {
            files.insert(name.to_owned(), fs::read_to_string(root.join(&path))?);
        }
    }
    Ok(files)
}

/// Treats every file as a top-level module, so that directories may import each other as long as no files do.
pub(super) fn graph(files: &BTreeMap<String, String>) -> Graph {
    let modules = files.iter().map(|(name, text)| {
        let imported = ["from \"", "import \"", "import(\""].into_iter().flat_map(|start| text.split(start).skip(1));
        let relative = imported.filter_map(|rest| rest.split('"').next()).filter(|path| path.starts_with('.'));
        let paths = relative.map(|path| resolve(name, path)).flat_map(|path| [format!("{path}/index"), path]);
        let paths = paths.filter(|path| files.contains_key(path)).map(|path| vec![path]).collect();
        (vec![name.clone()], Source { paths, ..Source::default() })
    });
    Graph::new(&modules.collect())
}

fn resolve(importer: &str, relative: &str) -> String {
    let mut segments: Vec<_> = importer.split('/').collect();
    segments.pop();
    for segment in relative.split('/') {
        match segment {
            "." | "" => {}
            ".." => drop(segments.pop()),
            name => segments.push(name),
        }
    }
    segments.join("/")
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn every_kind_of_import_closes_a_cycle() {
        let cycles = |text: &str| {
            let files = [("a/index", r#"import { B } from "../b/c";"#), ("b/c", text)];
            graph(&files.map(|(name, text)| (name.to_owned(), text.to_owned())).into()).cycles()
        };
        for text in [r#"import type { A } from "../a";"#, r#"import "../a/index";"#, r#"await import("../a");"#] {
            assert_eq!(cycles(text), ["  a/index uses b/c\n  b/c uses a/index"], "{text}");
        }
        assert_eq!(cycles(r#"import { A } from "a"; import "./a.css";"#), [""; 0]);
    }
}
