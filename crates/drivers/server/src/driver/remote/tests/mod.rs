//! A bucket against a test double of S3. Time is scaled: `conformance/tests/tiering/test_slow_link.py` has the real
//! timeouts and a link of 2 Mbit/s.

mod s3;

use std::sync::Arc;
use std::time::Duration;

use bytes::Bytes;
use futures_util::future::try_join_all;
use futures_util::{StreamExt as _, stream};
use ottla_engine::config::Store;
use ottla_storage::remote::{Bucket, Outcome};

use self::s3::{Fault, S3, header};
use super::bucket::open_with;
use super::stalls::STALL_TIMEOUT;

const MIB: usize = 1 << 20;
const SHORT_TIMEOUT: Duration = Duration::from_secs(1);

fn pairs(pairs: &[(&str, &str)]) -> Vec<(String, String)> {
    pairs.iter().map(|(name, value)| ((*name).to_owned(), (*value).to_owned())).collect()
}

/// The endpoint and the keys are explicit, so that the library looks for neither a cloud nor its metadata service.
fn settings(endpoint: &str, options: &[(&str, &str)]) -> Store {
    let required = [("endpoint", endpoint), ("access_key_id", "own"), ("secret_access_key", "own")];
    Store { root: "s3://bucket".into(), key_prefix: String::new(), options: pairs(&[&required, options].concat()) }
}

fn start(stall_timeout: Duration) -> (S3, Arc<dyn Bucket>) {
    let store = S3::start();
    let bucket = open_with(&settings(&store.endpoint, &[]), &[], stall_timeout).unwrap();
    (store, bucket)
}

/// Returns bytes that differ from those at a nearby position.
fn content(size_bytes: usize) -> Bytes {
    Bytes::from(Vec::from_iter(0..251).repeat(size_bytes / 251 + 1)).slice(..size_bytes)
}

async fn put(bucket: &dyn Bucket, key: &str, content: &Bytes) -> Outcome<()> {
    bucket.put(key, stream::iter([Ok(content.clone())]).boxed()).await
}

async fn assert_has(bucket: &dyn Bucket, key: &str, content: &Bytes) {
    let stored = bucket.get(key, Some(0..content.len() as u64)).await.unwrap();
    assert!(stored.as_ref() == Some(content), "{key} has other bytes");
}

#[tokio::test]
async fn an_upload_may_take_many_timeouts_while_it_advances() {
    let (store, bucket) = start(SHORT_TIMEOUT);
    store.state.lock().bytes_per_second = Some(2 << 20);

    put(&*bucket, "pack", &content(8 * MIB)).await.unwrap();

    assert_eq!(store.state.lock().requests.len(), 1);
}

#[tokio::test]
async fn a_download_may_take_many_timeouts_while_it_advances() {
    let (store, bucket) = start(SHORT_TIMEOUT);
    let pack = content(3 * MIB);
    put(&*bucket, "pack", &pack).await.unwrap();
    store.state.lock().bytes_per_second = Some(1 << 20);

    assert_has(&*bucket, "pack", &pack).await;

    assert_eq!(store.state.lock().requests.len(), 2);
}

#[tokio::test]
async fn a_503_for_every_tenth_request_costs_only_those_requests() {
    let (store, bucket) = start(STALL_TIMEOUT);
    store.state.lock().faults = (0..100).map(|number| (number % 10 == 0).then_some(Fault::SlowDown)).collect();
    let pack = content(MIB);
    let keys = Vec::from_iter((0..20).map(|number| format!("pack-{number}")));

    try_join_all(keys.iter().map(|key| put(&*bucket, key, &pack))).await.unwrap();
    for key in &keys {
        assert_has(&*bucket, key, &pack).await;
    }

    let data_bytes = 2 * keys.len() * MIB;
    assert!((data_bytes + MIB..data_bytes * 12 / 10).contains(&store.state.lock().carried_bytes));
}

#[tokio::test]
async fn a_series_of_503s_repeats_one_part_and_not_its_segment() {
    let (store, bucket) = start(SHORT_TIMEOUT * 5);
    let segment = content(16 * MIB + 1);
    // The first request begins the upload. The three parts are followed by the retries.
    store.state.lock().faults = [&[Some(Fault::SlowDown); 5][..], &[None; 3]].concat();

    put(&*bucket, "segment", &segment).await.unwrap();

    assert_eq!(store.state.lock().requests.len(), 1 + 3 + 5 + 1);
    assert_has(&*bucket, "segment", &segment).await;
}

#[tokio::test]
async fn an_interrupted_download_continues_where_it_has_stopped() {
    let (store, bucket) = start(SHORT_TIMEOUT);
    let pack = content(4 * MIB);
    put(&*bucket, "pack", &pack).await.unwrap();
    store.state.lock().faults = vec![Some(Fault::StalledResponse), Some(Fault::BrokenResponse)];

    assert_has(&*bucket, "pack", &pack).await;

    assert_eq!(store.state.lock().carried_bytes, 2 * pack.len());
}

#[tokio::test]
async fn every_kind_of_request_is_repeated_after_a_stall() {
    let (store, bucket) = start(SHORT_TIMEOUT / 2);
    let inject = |fault| store.state.lock().faults.push(Some(fault));

    inject(Fault::NoResponse);
    bucket.create("a/entry", content(10)).await.unwrap();
    inject(Fault::StalledResponse);
    assert_eq!(bucket.list("a").await.unwrap(), [("a/entry".to_owned(), 10)]);
    inject(Fault::NoResponse);
    bucket.delete("a/entry").await.unwrap();

    assert_eq!(bucket.list("a").await.unwrap(), []);
}

#[tokio::test]
async fn an_upload_to_a_hung_store_fails_after_its_second_attempt() {
    let (store, bucket) = start(SHORT_TIMEOUT);
    store.state.lock().faults = vec![Some(Fault::NoResponse); 100];

    let error = put(&*bucket, "pack", &content(MIB)).await.unwrap_err();

    assert!(error.detail.contains("the store does not respond"), "{error:?}");
    assert_eq!(store.state.lock().requests.len(), 2);
}

#[tokio::test]
async fn the_options_win_over_the_environment() {
    let [chosen, other] = [S3::start(), S3::start()];
    let variables = pairs(&[("AWS_ENDPOINT_URL_S3", &other.endpoint), ("AWS_SESSION_TOKEN", "foreign")]);
    let bucket = open_with(&settings(&chosen.endpoint, &[]), &variables, STALL_TIMEOUT).unwrap();

    put(&*bucket, "key", &content(1)).await.unwrap();

    assert!(other.state.lock().requests.is_empty());
    assert_eq!(header(&chosen.state.lock().requests[0], "x-amz-security-token"), None);
}

#[tokio::test]
async fn a_bucket_with_object_lock_takes_writes_with_the_option_that_the_error_names() {
    let (store, bucket) = start(STALL_TIMEOUT);
    store.state.lock().is_locked = true;
    let error = put(&*bucket, "key", &content(1)).await.unwrap_err();
    assert!(error.detail.contains("add checksum_algorithm=sha256"), "{error:?}");

    let bucket =
        open_with(&settings(&store.endpoint, &[("checksum_algorithm", "sha256")]), &[], STALL_TIMEOUT).unwrap();
    bucket.create("entry", content(1)).await.unwrap();
    put(&*bucket, "segment", &content(9 * MIB)).await.unwrap();
}

#[tokio::test]
async fn a_deletion_does_not_need_the_bulk_api() {
    let (store, bucket) = start(STALL_TIMEOUT);
    bucket.delete("key").await.unwrap();
    assert!(store.state.lock().requests[0].starts_with("DELETE /bucket/key "));
}
