//! Golden-file tests of the contract. `OTTLA_BLESS=1` regenerates the files.

use std::path::Path;

use crate::Session;

/// If a `digest` field in `replies.ndjson` changes, saved links now replay a different run. Mention that in the
/// changelog.
#[test]
fn session_replies_match_golden_file() {
    let mut session = Session::default();
    let replies: String =
        include_str!("../../testdata/requests.ndjson").lines().map(|it| session.handle(it) + "\n").collect();
    let path = Path::new(env!("CARGO_MANIFEST_DIR")).join("testdata/replies.ndjson");
    if std::env::var_os("OTTLA_BLESS").is_some() {
        std::fs::write(&path, &replies).unwrap();
    }
    let golden = std::fs::read_to_string(path).unwrap();
    assert!(
        golden == replies,
        "the replies have changed: rerun with OTTLA_BLESS=1 and review `git diff --word-diff-regex='[^,]+'`"
    );
}
