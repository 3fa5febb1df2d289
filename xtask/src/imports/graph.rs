//! The imports between sibling modules of one crate.
//!
//! A module includes its descendants, so an import between a parent and its child is inside one module.

use std::collections::{BTreeMap, BTreeSet};

use super::source::{ModulePath, Source};

/// Ends the resolution of an alias that names itself, such as `use self::a::a`.
const MAX_ALIAS_DEPTH: usize = 8;

#[derive(Debug)]
pub(super) struct Graph {
    top_level: BTreeSet<String>,
    /// For each module, the siblings that it uses, each with a description of one such use.
    edges: BTreeMap<ModulePath, BTreeMap<ModulePath, String>>,
}

impl Graph {
    pub(super) fn new(modules: &BTreeMap<ModulePath, Source>) -> Self {
        let mut edges = BTreeMap::<_, BTreeMap<_, _>>::new();
        for (from, source) in modules {
            for to in source.paths.iter().map(|path| defining_module(modules, path, 0)) {
                if let Some(at) = from.iter().zip(&to).position(|(a, b)| a != b) {
                    let description = || format!("{} uses {}", from.join("::"), to.join("::"));
                    edges
                        .entry(from[..=at].to_vec())
                        .or_default()
                        .entry(to[..=at].to_vec())
                        .or_insert_with(description);
                }
            }
        }
        Self { top_level: modules.keys().filter_map(|path| path.first().cloned()).collect(), edges }
    }

    /// Describes cycles, with one line per import. Each module appears in at most one of them.
    pub(super) fn cycles(&self) -> Vec<String> {
        let mut visited = BTreeSet::new();
        self.edges.keys().filter_map(|start| self.find_cycle(start, &mut Vec::new(), &mut visited)).collect()
    }

    /// Searches depth first. `trail` has the modules that lead to `module`, each with the import that was followed.
    fn find_cycle<'a>(
        &'a self,
        module: &'a ModulePath,
        trail: &mut Vec<(&'a ModulePath, &'a str)>,
        visited: &mut BTreeSet<&'a ModulePath>,
    ) -> Option<String> {
        if let Some(at) = trail.iter().position(|(earlier, _)| *earlier == module) {
            return Some(trail[at..].iter().map(|(_, import)| format!("  {import}")).collect::<Vec<_>>().join("\n"));
        }
        if !visited.insert(module) {
            return None;
        }
        self.edges.get(module)?.iter().find_map(|(next, import)| {
            trail.push((module, import));
            let cycle = self.find_cycle(next, trail, visited);
            trail.pop();
            cycle
        })
    }

    /// Compares the top-level modules with `layers`, in which a lower number is a higher layer.
    pub(super) fn layer_violations(&self, layers: &BTreeMap<&str, usize>) -> Vec<String> {
        let unlisted = self.top_level.iter().filter(|name| !layers.contains_key(name.as_str()));
        let mut found: Vec<_> = unlisted.map(|name| format!("{name} is not listed")).collect();
        let unknown = layers.keys().filter(|name| !self.top_level.contains(**name));
        found.extend(unknown.map(|name| format!("{name} does not exist")));
        let layer = |module: &ModulePath| layers.get(module.join("::").as_str());
        for (from, imports) in &self.edges {
            let upward =
                imports.iter().filter(|(to, _)| layer(from).zip(layer(to)).is_some_and(|(from, to)| to < from));
            found.extend(upward.map(|(_, import)| format!("{import}, which is above it")));
        }
        found
    }
}

/// Returns the module that defines what `path` names, following re-exports.
fn defining_module(modules: &BTreeMap<ModulePath, Source>, path: &[String], depth: usize) -> ModulePath {
    let len = (1..=path.len()).take_while(|len| modules.contains_key(&path[..*len])).count();
    let (module, rest) = path.split_at(len);
    match rest.first().and_then(|name| modules.get(module)?.aliases.get(name)) {
        Some(target) if depth < MAX_ALIAS_DEPTH => defining_module(modules, &[target, &rest[1..]].concat(), depth + 1),
        Some(_) | None => module.to_vec(),
    }
}
