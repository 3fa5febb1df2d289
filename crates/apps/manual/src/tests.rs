use pulldown_cmark::{Event, Tag};

use crate::link::Target;
use crate::markdown::parse;
use crate::{File, FileKind, Found, Manual, NotFound};

const SECURITY: &str = "\
<!-- A comment. -->

# Secure a cluster

Read [the **reference**](../reference/security.md#acls), [the guide](http://localhost:9080/learn/keys) and
[the benchmarks](../../bench/README.md). ![A lock](../images/lock.svg)

## Replace the cluster's `secrets`

Use [the unit][unit] for <node>, as [above](#secure-a-cluster).

```sh
# Not a [heading](or-a-link.md)
```

### Steps

| Name | Size |
|---|--:|
| a | 1 |

## Steps

[unit]: ../../deploy/ottla.service
";

fn manual(files: &[(&'static str, &'static str)]) -> Manual {
    Manual {
        files: files.iter().map(|&(path, text)| File { path: path.into(), bytes: text.as_bytes().into() }).collect(),
    }
}

fn example() -> Manual {
    manual(&[
        ("docs/README.md", "# Ottla"),
        ("docs/images/lock.svg", "<svg/>"),
        ("docs/operate/security.md", SECURITY),
        ("docs/reference/security.md", "# Security\n\n## ACLs"),
        ("docs/troubleshoot/README.md", "# Find out"),
        ("docs/troubleshoot/disks.md", "# Disks\n\n## A disk is full"),
        ("deploy/ottla.service", "# [Not](markdown.md)\n\n"),
    ])
}

fn names(files: &[&File]) -> Vec<String> {
    files.iter().map(|file| file.name().to_owned()).collect()
}

#[test]
fn page_is_found_as_people_type_or_paste_it() {
    let manual = example();
    for (typed, expected) in [
        ("operate/security", "operate/security"),
        ("docs/operate/security.md#steps", "operate/security#steps"),
        ("/home/me/ottla/docs/operate/security.md", "operate/security"),
        (r"docs\operate\security.md", "operate/security"),
        ("https://node-1:9080/proxy/docs/operate/security/?q=a#steps-1", "operate/security#steps-1"),
        ("(../reference/security.md#ACLs).", "reference/security#acls"),
        ("Disks#A disk is full", "troubleshoot/disks#a-disk-is-full"),
        ("`ottla docs 'operate/security#steps'`.", "operate/security#steps"),
        ("disks.html", "troubleshoot/disks"),
        ("troubleshoot/", "troubleshoot"),
        ("troubleshoot/README.md", "troubleshoot"),
        ("http://localhost:9080/docs", "README"),
        ("../../deploy/ottla.service", "deploy/ottla.service"),
    ] {
        let Found { file, section } = manual.find(typed).unwrap();
        assert_eq!(file.address(section.as_ref().map(|section| &*section.anchor)), expected, "{typed}");
    }
}

#[test]
fn name_that_selects_no_single_page_has_candidates() {
    let manual = example();

    let Err(NotFound::Ambiguous { candidates, .. }) = manual.find("security") else { panic!() };
    assert_eq!(names(&candidates), ["operate/security", "reference/security"]);

    let Err(NotFound::Unknown { similar, .. }) = manual.find("operate") else { panic!() };
    assert_eq!(names(&similar), ["operate/security"]);

    assert!(matches!(manual.find("disks#é"), Err(NotFound::NoSection { .. })));
    assert!(matches!(manual.find("../../Cargo.toml"), Err(NotFound::Unknown { .. })));
}

#[test]
fn anchors_are_those_of_github() {
    let manual = example();
    let sections = manual.find("operate/security").unwrap().file.sections();
    let anchors = Vec::from_iter(sections.iter().map(|section| &section.anchor));
    assert_eq!(anchors, ["secure-a-cluster", "replace-the-clusters-secrets", "steps", "steps-1"]);
}

#[test]
fn text_has_the_commands_that_follow_its_links() {
    let manual = example();
    let text = |name| manual.to_text(&manual.find(name).unwrap());

    let start = "\
# Secure a cluster

Read the **reference** [1], the guide [2] and
the benchmarks [3]. (Figure: A lock)

  [1] ottla docs 'reference/security#acls'
  [2] http://localhost:9080/learn/keys (on a running node)
  [3] bench/README.md (in the repository)

## Replace the cluster's `secrets`

Use the unit [4] for";
    assert!(text("operate/security").starts_with(start), "{}", text("operate/security"));

    let section = "\
## Replace the cluster's `secrets`

Use the unit [1] for <node>, as above [2].

```sh
# Not a [heading](or-a-link.md)
```

  [1] ottla docs deploy/ottla.service
  [2] ottla docs 'operate/security#secure-a-cluster'

### Steps

| Name | Size |
|---|--:|
| a | 1 |
";
    assert_eq!(text("operate/security#replace-the-clusters-secrets"), section);
    assert_eq!(text("operate/security#steps-1"), "## Steps\n");
    assert_eq!(text("ottla.service"), "# [Not](markdown.md)\n\n");
}

#[test]
fn html_links_within_the_console_and_names_the_other_files() {
    let manual = example();
    let html = manual.to_html(manual.find("operate/security").unwrap().file, "../../");

    for expected in [
        r#"<h2 id="steps-1">"#,
        r#"<a href="../../docs/reference/security#acls">"#,
        r#"<a href="../../learn/keys">"#,
        r#"<img src="../../docs/images/lock.svg" alt="A lock""#,
        "\nthe benchmarks (<code>bench/README.md</code> in the repository).",
        "for &lt;node&gt;,",
    ] {
        assert!(html.contains(expected), "{expected}: {html}");
    }
    assert!(!html.contains("style=") && !html.contains("comment"), "{html}");
}

#[test]
fn search_matches_words_as_people_type_them_and_ranks_headings_first() {
    let manual = manual(&[
        ("docs/adr/1.md", "# Replicas"),
        ("docs/a.md", "# Writes\n\nA replica, a replica and a replica. The min of the insync ones.\n\n## Replicas"),
        ("docs/b.md", "# Errors\n\nFirst.\n\nBelow `min.insync.replicas`, retries get NOT_ENOUGH_REPLICAS."),
    ]);
    let search = |query| Vec::from_iter(manual.search(query, 10).into_iter().map(|hit| hit.address));

    assert_eq!(search("REPLICA"), ["a#replicas", "adr/1", "a", "b"]);
    for query in [
        "min.insync.replicas",
        "not_enough_replicas",
        "org.apache.kafka.common.errors.NotEnoughReplicasException:",
        "how do I retry?",
    ] {
        assert_eq!(search(query), ["b"], "{query}");
    }
    for query in ["", " ?! ", "ünknown", "Exception", "'s", "''s"] {
        assert!(search(query).is_empty(), "{query}");
    }

    let excerpt = &manual.search("retry", 1)[0].excerpt;
    assert_eq!(excerpt, "Below min.insync.replicas, retries get NOT_ENOUGH_REPLICAS.");
}

#[test]
fn every_embedded_page_is_listed_and_found_by_its_name() {
    let manual = Manual::load();
    let listed = Vec::from_iter(manual.contents().into_iter().flat_map(|part| part.entries).filter_map(|it| it.file));
    assert!(
        ["README", "CHANGELOG", "deploy/systemd/ottla.service"]
            .map(String::from)
            .iter()
            .all(|it| names(&listed).contains(it))
    );

    for file in &manual.files {
        assert_eq!(manual.find(file.name()).unwrap().file.path, file.path);
        let needs_entry = file.kind() == FileKind::Page && file.name() != "SUMMARY";
        assert!(!needs_entry || listed.iter().any(|it| it.path == file.path), "{} is not listed", file.path);
    }
}

#[test]
fn every_embedded_page_is_printed_and_its_links_can_be_followed() {
    let manual = Manual::load();
    let mut broken = Vec::new();

    for page in manual.files.iter().filter(|file| file.kind() == FileKind::Page) {
        for section in page.sections().into_iter().filter(|section| section.is_title()) {
            let text = manual.to_text(&Found { file: page, section: Some(section) });
            assert!(text.starts_with("# "), "{}", page.path);
        }

        for event in parse(&page.source()) {
            let Event::Start(Tag::Link { dest_url, .. } | Tag::Image { dest_url, .. }) = event else { continue };
            let is_broken = match manual.resolve(page, &dest_url) {
                Target::Manual(file, anchor) => manual.find(&file.address(anchor)).is_err(),
                Target::Repository(path) => path.starts_with("docs/") && path.ends_with(".md"),
                Target::Console(_) | Target::Web => false,
            };
            broken.extend(is_broken.then(|| format!("{}: {dest_url}", page.path)));
        }
    }
    assert!(broken.is_empty(), "{broken:#?}");
}
