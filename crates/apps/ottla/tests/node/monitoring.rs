//! Checks the alert rules and the dashboard against the documentation. `conformance/run -m monitoring` tests their
//! behaviour.

use std::collections::BTreeSet;
use std::path::Path;

const RULES: &str = "deploy/monitoring/alerts.yml";
const TRENDS: &str = "deploy/monitoring/trends.yml";
const RUNBOOKS: &str = "docs/troubleshoot/alerts.md";

fn read(path: &str) -> String {
    std::fs::read_to_string(Path::new(env!("CARGO_MANIFEST_DIR")).join("../../..").join(path)).unwrap()
}

/// Returns the rest of each line that starts with `prefix`, ignoring indentation.
fn values<'a>(text: &'a str, prefix: &str) -> Vec<&'a str> {
    text.lines().filter_map(|line| line.trim_start().strip_prefix(prefix)).collect()
}

#[test]
fn monitoring_files_use_only_documented_metrics() {
    let reference = read("docs/reference/metrics.md");
    let has_row = |name: &str, kind: &str| reference.contains(&format!("| `{name}` | {kind}"));
    let is_documented = |name: &str| {
        let histogram = ["_bucket", "_count", "_sum"].iter().find_map(|suffix| name.strip_suffix(suffix));
        has_row(name, "") || histogram.is_some_and(|name| has_row(name, "histogram"))
    };
    for path in [RULES, TRENDS, RUNBOOKS, "deploy/monitoring/dashboard.json"] {
        let text = read(path);
        let words = text.split(|c: char| !c.is_ascii_alphanumeric() && c != '_');
        let names: BTreeSet<&str> = words.filter(|it| it.starts_with("ottla_") || it.starts_with("process_")).collect();
        assert!(!names.is_empty(), "{path} names no metric");
        let unknown: Vec<&str> = names.into_iter().filter(|name| !is_documented(name)).collect();
        assert!(unknown.is_empty(), "{path} uses metrics that are not in docs/reference/metrics.md: {unknown:?}");
    }
}

#[test]
fn alerts_only_display_the_problems() {
    let rules = read(RULES);
    let words = rules.split(|c: char| !c.is_ascii_alphanumeric() && c != '_');
    let metrics = BTreeSet::from_iter(words.filter(|word| word.starts_with("ottla_")));
    assert_eq!(metrics, ["ottla_group_problems", "ottla_problems"].into());
}

#[test]
fn every_alert_has_a_runbook_and_a_unit_test() {
    let rules = read(RULES) + &read(TRENDS);
    let tests = read("deploy/monitoring/alerts.test.yml");
    let alerts = values(&rules, "- alert: ");
    let links = values(&rules, "runbook: ottla docs ");
    assert_eq!(alerts.len(), links.len());

    let console = r#"{{ or $externalLabels.runbook_console "http://localhost:9080" }}"#;
    let urls = Vec::from_iter(links.iter().map(|link| format!("'{console}/docs/{link}'")));
    assert_eq!(values(&rules, "runbook_url: "), urls);

    let mut sections = Vec::new();
    for (alert, link) in alerts.into_iter().zip(links) {
        assert!(tests.contains(&format!("alertname=\"{alert}\"")), "no unit test fires {alert}");
        if !link.starts_with("troubleshoot/problems#") {
            assert_eq!(link, format!("troubleshoot/alerts#{}", alert.to_lowercase()));
            sections.extend(alert.strip_prefix("Ottla"));
        }
    }
    assert_eq!(values(&read(RUNBOOKS), "## Ottla"), sections, "{RUNBOOKS} must have one section per alert, in order");
}
