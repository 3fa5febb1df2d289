//! The versions of `ottla.kept`.

use std::io::IoSlice;
use std::path::PathBuf;

use ottla_protocol::records::crc32c;
use ottla_storage::FileMode;
use ottla_storage_api::log::DeletedLog;
use serde_json::{Value, json};

use crate::support::{Harness, LOG, config, open};

const DELETED: DeletedLog = DeletedLog { log: LOG, partition: None };

/// A stopped node with a kept log.
struct Kept {
    harness: Harness,
    file: PathBuf,
}

impl Kept {
    fn new() -> Self {
        let harness = Harness::memory();
        let node = harness.start();
        open(&node, config());
        node.keep_deleted(&DELETED).unwrap();
        node.stop(7).unwrap();
        drop(node);

        let dir = harness.names("d0").into_iter().find(|name| name.ends_with("-delete")).unwrap();
        let file = harness.root.join("d0").join(dir).join("ottla.kept");
        Self { harness, file }
    }

    fn read(&self) -> String {
        let file = self.harness.disk.open(&self.file, FileMode::Read).unwrap();
        let mut bytes = vec![0; usize::try_from(file.len().unwrap()).unwrap()];
        file.read_exact_at(0, &mut bytes).unwrap();
        String::from_utf8(bytes).unwrap()
    }

    fn json(&self) -> Value {
        serde_json::from_str(self.read().split_once('\n').unwrap().1).unwrap()
    }

    fn write(&self, text: &str) {
        let file = self.harness.disk.open(&self.file, FileMode::CreateEmpty).unwrap();
        file.write_at(0, &[IoSlice::new(text.as_bytes())]).unwrap();
    }

    /// Asserts that a node does not start with this content, and changes nothing. Returns the reason.
    #[track_caller]
    fn assert_rejected(&self, text: &str) -> String {
        self.write(text);
        let before = self.harness.names("d0");

        let reason = self.harness.try_start_on(&["d0"]).map(drop).unwrap_err().to_string();

        assert!(reason.contains(self.file.to_str().unwrap()), "{reason}");
        assert_eq!(self.harness.names("d0"), before);
        assert_eq!(self.read(), text);
        reason
    }
}

fn with_checksum(json: &Value) -> String {
    format!("{:08x}\n{json}", crc32c(json.to_string().as_bytes()))
}

#[test]
fn the_file_has_a_version_and_is_also_read_without_one() {
    let kept = Kept::new();
    let mut json = kept.json();
    assert_eq!(json.as_object_mut().unwrap().remove("version"), Some(json!(1)));
    assert_eq!(kept.harness.start().scan().unwrap().kept, [DELETED]);

    kept.write(&with_checksum(&json));
    assert_eq!(kept.harness.start().scan().unwrap().kept, [DELETED]);
}

#[test]
fn a_newer_file_stops_the_start_whether_or_not_its_fields_are_known() {
    let kept = Kept::new();
    let mut with_same_fields = kept.json();
    with_same_fields["version"] = json!(2);

    for json in [with_same_fields, json!({ "version": 2, "start": "elsewhere" })] {
        let reason = kept.assert_rejected(&with_checksum(&json));
        assert!(reason.contains("has version 2") && reason.contains("Start the release that wrote it"), "{reason}");
    }
}

#[test]
fn a_damaged_file_stops_the_start_until_it_is_removed() {
    let kept = Kept::new();
    let changed = kept.read().replace("false", "true");

    for text in [changed, String::new(), with_checksum(&json!({ "version": 1, "start": "elsewhere" }))] {
        let reason = kept.assert_rejected(&text);
        assert!(reason.contains("is damaged") && reason.contains("remove the file"), "{reason}");
    }

    kept.harness.disk.remove_file(&kept.file).unwrap();
    assert_eq!(kept.harness.start().scan().unwrap().kept, []);
}
