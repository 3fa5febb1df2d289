//! Describes the components of a release: as licence notices for people, and as an SBOM for programs.

use serde_json::{Value, json};

use super::VERSION;
use super::components::{Component, Components, package_url};

const INTRODUCTION: &str = "\
Ottla is licensed under the Apache License 2.0. Its binaries contain the following software, some of it only on some
platforms. The numbers refer to the licence texts after the list. If a text has a placeholder for the copyright holders,
they are the software's authors.
";

/// Returns the notices. A text that several components share appears once.
pub(super) fn text(components: &Components) -> String {
    let mut out = INTRODUCTION.to_owned();
    let mut texts: Vec<&str> = Vec::new();
    let mut others: Vec<&Component> = components.values().filter(|component| !component.is_own).collect();
    others.sort_by_key(|component| component.name.to_lowercase());
    for component in others {
        let mut license = component.license.clone();
        for text in &component.license_texts {
            let known = texts.iter().position(|known| known.split_whitespace().eq(text.split_whitespace()));
            license += &format!(" [{}]", known.unwrap_or(texts.len()) + 1);
            texts.extend(known.is_none().then_some(text.trim_end()));
        }
        out += &format!("\n{}\n", component.name);
        let Component { version, authors, url, .. } = component;
        for (label, value) in [("Version", version), ("Authors", authors), ("Source", url), ("Licence", &Some(license))]
        {
            out.extend(value.iter().map(|value| format!("  {label}: {value}\n")));
        }
    }
    for (number, text) in (1..).zip(texts) {
        out += &format!("\n{:=<80}\n\n{text}\n", format!("[{number}] "));
    }
    out
}

/// Returns a software bill of materials in the format CycloneDX 1.5.
pub(super) fn sbom(components: &Components) -> Value {
    let root = package_url("cargo", "ottla", VERSION);
    let libraries = components.iter().filter(|(id, _)| **id != root).map(|(id, it)| describe(id, it, "library"));
    let dependencies = components.iter().map(|(id, it)| json!({ "ref": id, "dependsOn": it.dependencies }));
    json!({
        "bomFormat": "CycloneDX",
        "specVersion": "1.5",
        "version": 1,
        "metadata": { "component": describe(&root, &components[&root], "application") },
        "components": libraries.collect::<Value>(),
        "dependencies": dependencies.collect::<Value>(),
    })
}

fn describe(id: &str, component: &Component, kind: &str) -> Value {
    let fields = [
        ("type", Some(json!(kind))),
        ("bom-ref", Some(json!(id))),
        ("purl", id.starts_with("pkg:").then(|| json!(id))),
        ("name", Some(json!(component.name))),
        ("version", component.version.as_deref().map(Value::from)),
        ("author", component.authors.as_deref().map(Value::from)),
        ("licenses", Some(json!([{ "expression": component.license }]))),
        ("externalReferences", component.url.as_ref().map(|url| json!([{ "type": "website", "url": url }]))),
    ];
    fields.into_iter().filter_map(|(name, value)| Some((name, value?))).collect()
}
