//! Finds the paths into its own crate that a source file mentions.
//!
//! This relies on rustfmt's layout instead of a parser, because `xtask` is compiled before every first start.

use std::collections::BTreeMap;

/// The segments of a path from the crate root.
pub(super) type ModulePath = Vec<String>;

/// What one file declares and mentions, outside comments and tests.
#[derive(Debug, Default)]
pub(super) struct Source {
    /// The modules that it declares in files of their own.
    pub(super) children: Vec<String>,
    pub(super) paths: Vec<ModulePath>,
    /// The names that its `use` items introduce, which other modules may import in turn.
    pub(super) aliases: BTreeMap<String, ModulePath>,
}

impl Source {
    pub(super) fn scan(module: &[String], text: &str) -> Self {
        let code = without_tests(text);
        let tokens: Vec<&str> = code.iter().flat_map(|line| tokens(line)).collect();
        let children = tokens.windows(3).filter(|it| it[0] == "mod" && it[2] == ";").map(|it| it[1].to_owned());
        let mut source = Self { children: children.collect(), ..Self::default() };
        let mut rest = tokens.as_slice();
        while let [previous, first, next, ..] = rest {
            rest = &rest[1..];
            let is_local = matches!(*first, "crate" | "super" | "self") || source.children.iter().any(|it| it == first);
            if is_local && *next == "::" && *previous != "::" {
                source.read_tree(&mut rest, module.to_vec(), *previous == "use");
            }
        }
        source
    }

    /// Consumes a path that may end in a group, such as `a::{b, c as d}`. `path` is what precedes it.
    fn read_tree(&mut self, rest: &mut &[&str], mut path: ModulePath, is_use: bool) {
        while let Some(token) = rest.split_off_first() {
            match *token {
                "{" => {
                    while rest.first().is_some_and(|token| *token != "}") {
                        self.read_tree(rest, path.clone(), is_use);
                        *rest = rest.strip_prefix(&[","]).unwrap_or(rest);
                    }
                    rest.split_off_first();
                    return;
                }
                "crate" => path.clear(),
                "super" => drop(path.pop()),
                "self" => {}
                name => path.push(name.to_owned()),
            }
            let Some(after) = rest.strip_prefix(&["::"]) else { break };
            *rest = after;
        }
        let mut name = path.last().cloned();
        if let ["as", alias, after @ ..] = *rest {
            name = Some((*alias).to_owned());
            *rest = after;
        }
        if is_use && let Some(name) = name {
            self.aliases.insert(name, path.clone());
        }
        self.paths.push(path);
    }
}

/// Returns the lines without comments, and without the top-level items that only tests compile.
fn without_tests(text: &str) -> Vec<&str> {
    let mut lines = text.lines().filter(|line| !line.trim_start().starts_with("//"));
    let mut code = Vec::new();
    while let Some(line) = lines.next() {
        if line == "#[cfg(test)]" {
            lines.find(|line| !line.starts_with(' ') && line.ends_with([';', '}']));
        } else {
            code.push(line);
        }
    }
    code
}

/// Splits a line into words, `::` and single characters.
fn tokens(mut line: &str) -> impl Iterator<Item = &str> {
    std::iter::from_fn(move || {
        line = line.trim_start();
        let word_len = line.find(|c: char| !c.is_alphanumeric() && c != '_').unwrap_or(line.len());
        let len = if line.starts_with("::") { 2 } else { word_len.max(line.chars().next()?.len_utf8()) };
        let token;
        (token, line) = line.split_at(len);
        Some(token)
    })
}
