//! Seed inputs for each target, mostly derived from the protocol crate's golden files.

use std::fs;
use std::path::{Path, PathBuf};

use ottla_protocol::messages::ApiKey;
use ottla_protocol::records::{BatchView, batches};

fn testdata(dir: &str) -> PathBuf {
    Path::new(env!("CARGO_MANIFEST_DIR")).join("../crates/core/protocol/testdata").join(dir)
}

/// Returns the batches captured from real clients, sorted by file name.
fn client_batches() -> Vec<Vec<u8>> {
    let entries = fs::read_dir(testdata("records")).expect("the protocol crate has its golden batches");
    let mut paths: Vec<_> = entries.map(|entry| entry.expect("the directory can be listed").path()).collect();
    paths.retain(|path| path.extension().is_some_and(|extension| extension == "batch"));
    paths.sort();
    paths.iter().map(|path| fs::read(path).expect("a golden batch can be read")).collect()
}

/// Returns each client batch under several validation rules and topic codecs.
pub fn records() -> Vec<Vec<u8>> {
    let wrap = |rules: u8, batch: &Vec<u8>| [&[rules, 7], batch.as_slice()].concat();
    let batches = client_batches();
    batches.iter().flat_map(|batch| [wrap(5, batch), wrap(0, batch), wrap(4, batch), wrap(0x23, batch)]).collect()
}

/// Returns one seed per client payload. The target decompresses the compressed payloads and compresses the others.
pub fn compression() -> Vec<Vec<u8>> {
    let mut seeds = Vec::new();
    for file in client_batches() {
        for view in batches(&file).flatten() {
            seeds.push(one_body(&view));
        }
    }
    seeds
}

fn one_body(view: &BatchView<'_>) -> Vec<u8> {
    let codec = view.header().attributes.bits().to_be_bytes()[1] & 0x07;
    let pick = if codec == 0 { 0x84 } else { codec };
    [&[pick], view.body()].concat()
}

/// Returns every golden request and response.
pub fn frames() -> Vec<Vec<u8>> {
    let text = fs::read_to_string(testdata("golden").join("messages.txt")).expect("the golden messages can be read");
    text.lines().filter_map(frame).collect()
}

/// Builds a seed from a line of the form `Name version hex`.
fn frame(line: &str) -> Option<Vec<u8>> {
    let mut words = line.split(' ');
    let name = words.next()?;
    let version = words.next()?.parse::<i16>().ok()?;
    let body = unhex(words.next()?);
    let api_key = |name: &str| (0..100).filter_map(ApiKey::from_code).find(|key| key.name() == name);
    let mut seed = Vec::new();
    if let Some(key) = name.strip_suffix("Request").and_then(api_key) {
        seed.push(0);
        seed.extend(key.code().to_be_bytes());
        seed.extend(version.to_be_bytes());
        // A correlation id, a null client id, and an empty tagged field section if the header is flexible.
        seed.extend([0, 0, 0, 7, 0xff, 0xff]);
        seed.extend(key.is_flexible(version).then_some(0));
    } else if let Some(key) = name.strip_suffix("Response").and_then(api_key) {
        seed.push(1);
        seed.extend(key.code().to_be_bytes());
        seed.extend(version.to_be_bytes());
        seed.extend([0, 0, 0, 7]);
        // The ApiVersions response header is never flexible, because the client may not know the response version yet.
        seed.extend((key.is_flexible(version) && key != ApiKey::ApiVersions).then_some(0));
    } else {
        return None;
    }
    seed.extend(body);
    Some(seed)
}

fn unhex(text: &str) -> Vec<u8> {
    let digits: Vec<u8> =
        text.chars().filter_map(|c| c.to_digit(16)).filter_map(|digit| u8::try_from(digit).ok()).collect();
    digits.chunks_exact(2).map(|pair| pair[0] << 4 | pair[1]).collect()
}

/// Returns seeds for the log directory after a crash and after a clean shutdown. For each directory, one seed makes no
/// edit, and the others apply each kind of edit to each of the first 16 files.
pub fn recovery() -> Vec<Vec<u8>> {
    let mut seeds = vec![vec![0; 4], vec![1; 4]];
    for end in [0, 1] {
        for file in 0..16 {
            seeds.extend((0..6).map(|kind| vec![end, file, kind, 0, 40, 1]));
        }
    }
    seeds
}

/// Returns seeds for the unmodified journal, and for each kind of edit at every 256th byte of the first 12 KiB.
pub fn journal() -> Vec<Vec<u8>> {
    let edits = (0..48_u8).flat_map(|at| (0..3).map(move |kind| vec![kind, at, 7, 1]));
    std::iter::once(Vec::new()).chain(edits).collect()
}

/// Returns two seeds per workload: one for a new broker and one for an old broker. Each seed holds empty response
/// patches, which the fuzzer can mutate into harmful ones.
pub fn clients() -> Vec<Vec<u8>> {
    let faults = [4, 8, 0].repeat(crate::clients::ROUNDS / 2);
    let selectors = (0..crate::clients::WORKLOAD_COUNT).flat_map(|workload| [[workload, 0], [workload, 1]]);
    selectors.map(|selector| [&selector[..], &faults].concat()).collect()
}

/// Returns, for each format, a schema with most kinds of type, a changed version of it, and a valid payload.
pub fn schemas() -> Vec<Vec<u8>> {
    let json = r##"{"type":"object","required":["a"],"additionalProperties":false,"patternProperties":{"^x":{}},
        "properties":{"a":{"type":"integer","minimum":1},"b":{"oneOf":[{"enum":[1.50]},{"$ref":"#/definitions/L"}]}},
        "definitions":{"L":{"type":"array","items":{"$ref":"#"}}}}"##;
    let protobuf = r#"syntax = "proto3"; package p; import "google/protobuf/timestamp.proto";
        message M { int32 a = 1; map<string, M> b = 2; oneof c { E d = 3; google.protobuf.Timestamp e = 4; }
        repeated double f = 5 [deprecated = true]; reserved 9 to 11; enum E { Z = 0; } }"#;
    let avro = r#"{"type":"record","name":"p.R","fields":[{"name":"a","type":"int","default":1,"aliases":["z"]},
        {"name":"b","type":["null","R",{"type":"fixed","name":"F","size":2,"logicalType":"decimal","precision":3}]},
        {"name":"c","type":{"type":"map","values":{"type":"array",
        "items":{"type":"enum","name":"E","symbols":["A"]}}}}]}"#;
    let formats: [(u8, &str, &str, &[u8]); 3] = [
        (0, json, "integer", br#"{"a":1,"b":[{"a":2}]}"#),
        (1, protobuf, "int32", b"\x08\x01\x12\x05\x0a\x01k\x12\x00\x18\x00"),
        (2, avro, "int", b"\x02\x04ab\x02\x02k\x02\x00\x00\x00"),
    ];
    let seed = |(pick, text, number, payload): (u8, &str, &str, &[u8])| {
        let changed = text.replace(number, "string");
        [vec![pick], [text.as_bytes(), changed.as_bytes(), payload].join(&crate::schemas::SEPARATOR)].concat()
    };
    formats.map(seed).into()
}

/// Returns sessions that cover registration, references, deletion, imports, contexts and each type of record.
pub fn registry() -> Vec<Vec<u8>> {
    let evolve = r#"PUT /config/s {"compatibility":"FULL_TRANSITIVE","normalize":true}
POST /subjects/s/versions {"schema":"\"int\"","metadata":{"properties":{"k":"v"}}}
POST /compatibility/subjects/s/versions/latest?explain=true {"schema":"\"long\""}
GET /subjects/s/metadata?key=k&value=v
POST /subjects/t/versions {"schemaType":"JSON","schema":"{\"type\":\"object\"}","propagateSchemaTags":true}
POST /subjects/t/versions/1/tags {"tagsToAdd":[],"rulesToMerge":{"domainRules":[{"name":"r","type":"CEL"}]}}
GET /subjects/t/versions/latest?findTags=*
DELETE /subjects/s/versions/1
GET /schemas?deleted=true&offset=0&limit=1
DELETE /subjects/s?permanent=true"#;
    let import = r#"PUT /mode/:.c:?force=true {"mode":"IMPORT"}
POST /contexts/.c/subjects/a/versions {"schemaType":"JSON","schema":"{}","id":2147483647,"version":2147483647}
DELETE /mode/:.c:
POST /subjects/:.c:a/versions {"schemaType":"JSON","schema":"true"}
GET /schemas/ids/2147483647?subject=:.c:&fetchMaxId=true
DELETE /contexts/.c"#;
    let replay = r#"
LOG {"keytype":"SCHEMA","subject":"a","version":1,"magic":1} {"subject":"a","version":1,"id":1,"schema":"\"int\""}
POST /subjects/b/versions {"schema":"[\"a\"]","references":[{"name":"a","subject":"a","version":-1}]}
GET /subjects/a/versions/1/referencedby
LOG {"keytype":"CONFIG","subject":"b","magic":0} {"alias":"a"}
POST /subjects/b?format=resolved {"schema":"\"int\""}
LOG {"keytype":"DELETE_SUBJECT","subject":"a","magic":0} {"subject":"a","version":1}
LOG {"keytype":"CLEAR_SUBJECT","subject":"a","magic":0} {"subject":"a"}
LOG {"keytype":"NOOP","magic":0}"#;
    [evolve, import, replay].map(|session| session.as_bytes().to_vec()).into()
}

/// Returns a certificate with an unusual subject, a key with its certificate, and mapping rules followed by a name to
/// map.
pub fn tls() -> Vec<Vec<u8>> {
    let key = include_str!("../../crates/drivers/tls/testdata/ec.key");
    let certificate = include_str!("../../crates/drivers/tls/testdata/ec.pem");
    vec![
        include_bytes!("../../crates/drivers/tls/testdata/names.der").to_vec(),
        [key, certificate].concat().into_bytes(),
        b"RULE:^CN=(.*?),OU=(?<unit>.*)$/$1@${unit}/L\nCN=alice,OU=Sales".to_vec(),
    ]
}

/// Returns each kind of SASL message and document, with a token for every signature algorithm.
pub fn sasl() -> Vec<Vec<u8>> {
    use crate::sasl::{JWKS, PLAIN_MODULE, TOKENS};
    let jaas = format!("/* a */ {PLAIN_MODULE} // b\n username=alice password=\"s\\\"\\101\";");
    let texts = [
        jaas.as_str(),
        "SCRAM-SHA-256=[name=alice,iterations=4096,salt=c2FsdA==,saltedpassword=\"c2FsdA==\"];",
        "alice\0alice\0secret",
        "n,a=a=2C,n=a=2C,r=nonce,x=y\nc=biws,r=nonce,p=c2FsdA==",
        "$server,s=c2FsdA==,i=4096\nv=c2FsdA==",
        r#"{"access_token":"e30.eyJleHAiOjl9.","expires_in":60}"#,
        JWKS,
    ]
    .map(str::to_owned);
    let logins = TOKENS.lines().map(|token| format!("n,,\x01auth=Bearer {token}\x01a=b\x01\x01\n\x01"));
    texts.into_iter().chain(logins).map(String::into_bytes).collect()
}
