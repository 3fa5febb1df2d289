//! The manual on a node's HTTP port. `web/tests/docs.spec.ts` reads it in a browser.

use crate::testkit::{Node, http};

#[test]
fn pages_have_relative_links_and_the_consoles_policy() {
    let node = Node::start(&["--ephemeral"]);

    for (path, root) in [("/docs", "./"), ("/docs/", "../"), ("/docs/reference/glossary.md", "../../")] {
        let (status, head, body) = http::get(node.http, path, &[]);
        assert_eq!(status, 200, "{path}");
        assert!(body.contains(&format!(r#"<a href="{root}docs/operate/security">"#)), "{path}: {body}");
        assert!(head.contains("content-security-policy: default-src 'self';"), "{head}");
    }
}

#[test]
fn other_files_have_their_type() {
    let node = Node::start(&["--ephemeral"]);

    for (name, expected) in [
        ("manual.css", "content-type: text/css"),
        ("images/architecture.svg", "content-type: image/svg+xml"),
        ("images/architecture.svg", "content-security-policy: default-src 'none'; style-src 'unsafe-inline';"),
        ("deploy/monitoring/alerts.yml", "content-type: text/plain"),
    ] {
        let (status, head, _) = http::get(node.http, &format!("/docs/{name}"), &[]);
        assert!(status == 200 && head.contains(expected), "{name}: {head}");
    }
}

#[test]
fn search_links_to_sections_and_shows_the_query_as_text() {
    let node = Node::start(&["--ephemeral"]);

    let (_, body) = node.get("/docs/?q=restore+points%22%3E%3Czq%3E+drill");
    assert!(body.contains(r#"<a href="../docs/reference/glossary#drill">"#), "{body}");
    assert!(body.contains("points&quot;&gt;&lt;zq&gt;") && !body.contains("<zq>"), "{body}");
}

#[test]
fn unknown_page_offers_similar_ones_and_no_file_outside_the_manual() {
    let node = Node::start(&["--ephemeral"]);

    let (status, body) = node.get("/docs/security");
    assert!(status == 404 && body.contains(r#"name:</p><ul><li><a href="../docs/operate/security">"#), "{body}");
    assert_eq!(node.get("/docs/../Cargo.toml").0, 404);
}
