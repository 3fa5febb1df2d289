//! Checks the alert rules and the dashboard against the documentation. `conformance/run -m monitoring` tests their
//! behaviour.

use std::collections::BTreeSet;
use std::path::Path;

const RULES: &str = "deploy/monitoring/alerts.yml";
const RUNBOOKS: &str = "docs/monitoring.md";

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
    for path in [RULES, RUNBOOKS, "deploy/monitoring/dashboard.json"] {
        let text = read(path);
        let words = text.split(|c: char| !c.is_ascii_alphanumeric() && c != '_');
        let names: BTreeSet<&str> = words.filter(|it| it.starts_with("ottla_") || it.starts_with("process_")).collect();
        assert!(!names.is_empty(), "{path} names no metric");
        let unknown: Vec<&str> = names.into_iter().filter(|name| !is_documented(name)).collect();
        assert!(unknown.is_empty(), "{path} uses metrics that are not in docs/reference/metrics.md: {unknown:?}");
    }
}

#[test]
fn every_alert_has_a_runbook_and_a_unit_test() {
    let rules = read(RULES);
    let runbooks = read(RUNBOOKS);
    let tests = read("deploy/monitoring/alerts.test.yml");
    let alerts = values(&rules, "- alert: ");
    let sections: Vec<String> = values(&runbooks, "### Ottla").iter().map(|rest| format!("Ottla{rest}")).collect();
    assert!(!alerts.is_empty());
    assert_eq!(alerts, sections, "{RUNBOOKS} must have one section per alert, in the order of {RULES}");

    let links: Vec<String> = alerts.iter().map(|alert| format!("{RUNBOOKS}#{}", alert.to_lowercase())).collect();
    assert_eq!(values(&rules, "runbook_url: https://github.com/ottla/ottla/blob/main/"), links);

    for alert in alerts {
        assert!(tests.contains(&format!("alertname=\"{alert}\"")), "no unit test fires {alert}");
    }
}
