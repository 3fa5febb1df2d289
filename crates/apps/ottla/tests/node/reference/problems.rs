//! The reference of problems, and the rule that each kind has a test of its remedy.

use std::collections::BTreeSet;
use std::fmt::Write as _;
use std::path::Path;

use ottla_health::{Area, Definition, Kind};

use super::assert_current;

const INTRODUCTION: &str = "\
# Problems

Every kind of problem that the commands, the console and the alerts report. They print the remedy for your case, with
real names and commands. [Find out what is wrong](README.md) explains the severities.
";

#[test]
fn problem_reference_is_current() {
    let mut kinds = Kind::ALL.to_vec();
    kinds.sort_by_key(|kind| (kind.area(), kind.name()));

    let mut text = INTRODUCTION.to_owned();
    for of_area in kinds.chunk_by(|a, b| a.area() == b.area()) {
        writeln!(text, "\n## {}", heading(of_area[0].area())).unwrap();
        for kind in of_area {
            let Definition { title, severity, docs, has_alert, .. } = kind.definition();
            let alert = if has_alert { "yes" } else { "no" };
            writeln!(text, "\n### {}\n", kind.name()).unwrap();
            writeln!(text, "**{title}.** Highest severity: {}. Alert: {alert}.\n\n{docs}", severity.name()).unwrap();
        }
    }
    assert_current("../troubleshoot/problems.md", &text);
}

const fn heading(area: Area) -> &'static str {
    match area {
        Area::Nodes => "Nodes",
        Area::Storage => "Storage",
        Area::Partitions => "Partitions",
        Area::Backup => "Backups and tiered storage",
        Area::Groups => "Groups",
        Area::Applications => "Applications",
    }
}

#[test]
fn every_lesson_in_the_explorer_has_its_scenario() {
    let scenarios = Path::new(env!("CARGO_MANIFEST_DIR")).join("../explorer/scenarios");
    let names =
        Vec::from_iter(Kind::ALL.iter().filter_map(|kind| kind.definition().lesson?.strip_prefix("explore/run/")));

    assert!(!names.is_empty());
    for name in names {
        assert!(scenarios.join(format!("{name}.json")).exists(), "there is no scenario {name}");
    }
}

/// The harness fails a test unless it provokes and clears each kind that its marker names.
#[test]
fn every_kind_has_a_test_of_its_remedy() {
    let directory = Path::new(env!("CARGO_MANIFEST_DIR")).join("../../../conformance/tests/remedies");
    let mut tested = BTreeSet::new();
    for entry in std::fs::read_dir(directory).unwrap() {
        let path = entry.unwrap().path();
        if path.is_file() {
            let source = std::fs::read_to_string(path).unwrap();
            let markers = source.lines().filter_map(|line| line.strip_prefix("@pytest.mark.provokes("));
            tested.extend(markers.flat_map(|arguments| arguments.split('"').skip(1).step_by(2)).map(str::to_owned));
        }
    }

    let kinds = BTreeSet::from_iter(Kind::ALL.iter().map(|kind| kind.name().to_owned()));
    let unmatched = Vec::from_iter(kinds.symmetric_difference(&tested));
    assert!(unmatched.is_empty(), "each of {unmatched:?} needs both a kind and a test in conformance/tests/remedies");
}
