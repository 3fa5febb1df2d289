//! The schemas of a mirror whose source is another product's registry.

mod double;

use std::collections::BTreeMap;
use std::time::Duration;

use ottla_operations::registry::{Import, ImportPlan, Location, Registry, Result, if_found};
use serde_json::Value;

use self::double::{Double, Product, Version};
use crate::mirror::run;
use crate::testkit::{Cluster, TempDir, exit, wait_until};

fn connect(url: &str) -> Registry {
    Registry::new(url, Location::Explicit, &BTreeMap::new(), Duration::from_secs(30)).unwrap()
}

/// Plans a copy into an empty registry.
async fn plan(source: &Double) -> Result<ImportPlan> {
    let destination = Double::start(Product::Confluent, 0);
    Import::new(connect(&source.url)).plan(&mut connect(&destination.url)).await
}

#[tokio::test]
async fn the_subjects_of_all_pages_are_found() {
    for product in [Product::Apicurio, Product::Confluent, Product::Karapace] {
        let source = Double::start(product, 25);
        assert_eq!(plan(&source).await.unwrap().missing_versions(), 25, "{product:?}");
    }
}

#[tokio::test]
async fn the_versions_that_apicurio_does_not_list_are_found() {
    let source = Double::start(Product::Apicurio, 0);
    let numbers = (1..=504).filter(|number| *number != 502);
    let versions = numbers.map(|number| Version { number, id: number, is_deleted: number == 504 });
    source.state.lock().subjects.insert("busy-value".into(), versions.collect());

    assert_eq!(plan(&source).await.unwrap().missing_versions(), 503);
}

#[tokio::test]
async fn a_rejected_request_is_repeated_as_the_registry_asks_and_the_next_ones_are_paced() {
    let source = Double::start(Product::Confluent, 1);
    source.state.lock().rejections.extend([429, 503, 500]);

    assert_eq!(plan(&source).await.unwrap().missing_versions(), 1);

    let times = source.state.lock().request_times.clone();
    assert!(times[1] - times[0] >= Duration::from_secs(1));
    // The third request is rejected, so the fourth and all later ones are sent after this time.
    let paced_count = u32::try_from(times.len() - 4).unwrap();
    let after_backoff = times[2] + Duration::from_millis(400);
    assert!(*times.last().unwrap() - after_backoff >= Duration::from_millis(40) * paced_count);
}

#[tokio::test]
async fn an_error_names_the_registry_of_the_source() {
    let source = Double::start(Product::Confluent, 1);
    source.state.lock().rejections.push_back(403);

    let error = plan(&source).await.unwrap_err().to_string();
    assert!(error.contains(&format!("the source's schema registry at {}", source.url)), "{error}");
}

#[tokio::test]
async fn a_subject_gets_only_a_mode_of_its_own() {
    let cluster = Cluster::own(1);
    let mut destination = connect(&cluster.registry().unwrap());

    // The source is frozen, and the first subject may have a mode.
    for (product, own_mode) in [
        (Product::Apicurio, Some("READWRITE")),
        (Product::Apicurio, None),
        (Product::Confluent, Some("READONLY")),
        (Product::Karapace, None),
    ] {
        let source = Double::start(product, 2);
        source.state.lock().is_frozen = true;
        source.state.lock().modes.extend(own_mode.map(|mode| ("s1-value".to_owned(), mode)));

        let mut import = Import::new(connect(&source.url));
        let plan = import.plan(&mut destination).await.unwrap();
        import.apply(&mut destination, &plan).await.unwrap();

        for (subject, expected) in [("s1-value", own_mode), ("s2-value", None)] {
            let response = if_found(destination.get::<Value>(&format!("/mode/{subject}")).await).unwrap();
            assert_eq!(response.unwrap_or_default()["mode"].as_str(), expected, "{subject} of {product:?}");
        }
    }
}

#[test]
fn a_verification_fails_only_for_schemas_that_the_move_would_lose() {
    let [source, destination] = [1, 1].map(Cluster::own);
    let registry = Double::start(Product::Apicurio, 1);

    // The values start like the ids 1 to 9, and like 200 more. No byte of them ends a line.
    run(&source, "topic create orders -p 1").success();
    source.await_topic("orders");
    let ids = (1..=9).map(|low| [0, low]).chain((32..232).map(|high| [high, 1]));
    let lines = Vec::from_iter(ids.flat_map(|[high, low]| [0, 0, 0, high, low, b'x', b'y', b'\n']));
    source.ottla_with_input(&["produce", "orders"], lines).success();

    let line = |command| format!("mirror {command} --source {} --source-registry {}", source.bootstrap(), registry.url);
    let verify = || run(&destination, &line("verify shop"));
    let process = destination.spawn(&Vec::from_iter(line("run shop").split(' ')));
    wait_until(|| run(&destination, "schema get s1-value").code == exit::SUCCESS);
    wait_until(|| {
        let outcome = run(&destination, &line("verify shop -o json"));
        outcome.code == exit::SUCCESS && outcome.json()["items"][0]["equal"] == 209
    });
    assert!(verify().success().contains("the schemas of 1 subject"));
    drop(process);

    // The mirror would copy a new version, but not a schema without one.
    let version = Version { number: 1, id: 2, is_deleted: false };
    registry.state.lock().subjects.insert("new-value".into(), vec![version]);
    let pending = verify();
    pending.success();
    assert!(pending.stderr.contains("not copied yet: 1 schema version"), "{}", pending.stderr);

    registry.state.lock().unlisted_ids.push(3);
    assert!(verify().failure(exit::CHECK_FAILED).contains("id 3 in the values of orders"));
    registry.state.lock().unlisted_ids.clear();

    let unnamed = run(&destination, &format!("mirror verify shop --source {}", source.bootstrap()));
    unnamed.success();
    assert!(unnamed.stderr.contains("the schemas were not compared"), "{}", unnamed.stderr);

    let dir = TempDir::new("schema");
    let file = dir.join("other.avsc");
    std::fs::write(&file, r#""string""#).unwrap();
    run(&destination, &format!("schema register --subject new-value {file}")).success();
    assert!(verify().failure(exit::CHECK_FAILED).contains("version 1 of subject \"new-value\""));
}
