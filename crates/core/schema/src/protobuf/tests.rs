use base64::Engine as _;
use base64::engine::general_purpose::STANDARD;
use prost::Message as _;
use prost::encoding::encode_varint;

use super::*;

const PROTO2: &str = r#"
    syntax = "proto2"; package p; // A comment.
    import weak "missing.proto"; import public "confluent/meta.proto";
    option (custom) = { b: [1, -2.5] a < [x.y]: "\u00e9" 'z' > }; option java_package = "é\n";
    enum E { option allow_alias = true; reserved 5 to max; B = 1; A = 0 [deprecated = true]; C = 1; }
    message M {
        reserved 20, 30 to 40; reserved "gone"; extensions 100 to 199;
        required string s = 2 [default = "a\"b", json_name = "S", (confluent.field_meta).tags = "PII"];
        optional double d = 1 [default = 1e300]; optional E e = 3 [default = B];
        map<string, M> by_name = 4; repeated group G = 5 { optional bytes b = 1 [default = "\xff"]; }
        oneof o { int32 x = 7; N y = 6; } repeated sint32 n = 8 [packed = true];
        message N {}
    }
    extend M { optional int32 more = 100; }
    service S { rpc Call (M) returns (stream M.N) { option deprecated = true; } }
"#;

fn parse(text: &str) -> ProtobufSchema {
    ProtobufSchema::parse(text, &[], Strictness::New).unwrap()
}

fn proto3(body: &str) -> String {
    format!("syntax = \"proto3\"; {body}")
}

fn budget() -> Budget {
    Budget::for_comparisons()
}

fn delimited(tag: u8, value: &[u8]) -> Vec<u8> {
    let mut bytes = vec![tag];
    encode_varint(value.len() as u64, &mut bytes);
    bytes.extend(value);
    bytes
}

#[test]
fn simple_schema_matches_confluents_text_and_descriptor() {
    let schema = parse(&proto3("message S { /* é */ int32 a = 1; }"));
    assert_eq!(schema.canonical(), "syntax = \"proto3\";\n\nmessage S {\n  int32 a = 1;\n}\n");
    assert_eq!(schema.serialized(), "CgdkZWZhdWx0IgwKAVMSBwoBYRgBKAViBnByb3RvMw==");
    assert_eq!(parse(&schema.serialized()).canonical(), schema.canonical());
}

#[test]
fn declarations_are_printed_in_sections() {
    let schema = parse(&proto3(
        "package p; enum E { Z = 0; }
         message A { message N {} oneof o { N n = 3; } optional E e = 2; map<int32, A> m = 1; reserved 9; }",
    ));
    let expected = |fields: &str, member: &str| {
        format!(
            "syntax = \"proto3\";\npackage p;\n\nmessage A {{\n  reserved 9;\n\n{fields}\n  oneof o {{\n    \
             {member} n = 3;\n  }}\n\n  message N {{}}\n}}\nenum E {{\n  Z = 0;\n}}\n"
        )
    };
    assert_eq!(schema.canonical(), expected("  optional E e = 2;\n  map<int32, A> m = 1;\n", "N"));
    assert_eq!(schema.normalized(), expected("  map<int32, .p.A> m = 1;\n  optional .p.E e = 2;\n", ".p.A.N"));
    let from_descriptor = parse(&schema.serialized());
    assert!(from_descriptor.canonical().contains("repeated .p.A.MEntry m = 1;"));
    assert_eq!(from_descriptor.normalized(), schema.normalized());
}

#[test]
fn printed_text_is_a_fixed_point() {
    for text in [PROTO2.to_owned(), parse(PROTO2).serialized(), "message A {}".to_owned()] {
        let schema = parse(&text);
        assert_eq!(parse(&schema.canonical()).canonical(), schema.canonical());
        assert_eq!(parse(&schema.normalized()).normalized(), schema.normalized());
    }
}

#[test]
fn descriptor_can_be_linked_and_keeps_known_options() {
    let serialized = parse(PROTO2).serialized();
    let file = FileDescriptorProto::decode(STANDARD.decode(&serialized).unwrap().as_slice()).unwrap();
    assert_eq!(file.dependency, ["confluent/meta.proto"]);
    assert_eq!(file.public_dependency, [0]);
    let mut pool = DescriptorPool::global();
    pool.add_file_descriptor_protos([builtin::file("confluent/meta.proto").unwrap(), file]).unwrap();
    let text = parse(&serialized).canonical();
    for option in ["java_package = \"é\\n\"", "[packed = true]", "(confluent.field_meta) = {", "\"PII\""] {
        assert!(text.contains(option), "{option} is not in {text}");
    }
}

#[test]
fn every_embedded_file_can_be_imported() {
    for (path, _) in builtin::EMBEDDED {
        let schema = parse(&proto3(&format!("import \"{path}\"; message A {{}}")));
        assert_eq!(schema.files[1].name(), *path);
        assert_eq!(schema.encode(&[0], "{}"), Ok(Vec::new()), "{path}");
    }
}

#[test]
fn reference_takes_precedence_over_a_built_in_file() {
    let text = proto3("import \"google/type/date.proto\"; message A { Day d = 1; }");
    let own = proto3("message Day {}");
    let references = [Reference { name: "google/type/date.proto", text: &own }];
    assert!(ProtobufSchema::parse(&text, &references, Strictness::New).is_ok());
    assert!(ProtobufSchema::parse(&text, &[], Strictness::New).is_err());
}

#[test]
fn reference_is_found_under_a_name_that_is_not_imported() {
    let day = proto3("message Day { int32 n = 1; }");
    let references = [Reference { name: "other.proto", text: &day }];
    for (import, is_imported) in [("", false), ("import 'day.proto';", false), ("import 'other.proto';", true)] {
        let text = proto3(&format!("{import} message A {{ Day d = 1; }}"));
        let schema = ProtobufSchema::parse(&text, &references, Strictness::New).unwrap();
        assert_eq!(schema.encode(&[0], r#"{"d":{"n":1}}"#), Ok(b"\x0a\x02\x08\x01".to_vec()));
        assert_eq!(source::parse(&schema.serialized()).unwrap().dependency, ["other.proto"]);
        assert_eq!((schema.check_fields().is_ok(), schema.normalized().contains("other")), (is_imported, is_imported));
    }
}

#[test]
fn invalid_and_hostile_schemas_are_rejected() {
    let cases = [
        ("edition = \"2023\";".to_owned(), "editions"),
        (proto3("\nmessage {"), "line 2"),
        (proto3("message A { B b = 1; }"), "neither declared nor imported"),
        (proto3("message A {} enum A { Z = 0; }"), "declared twice"),
        (proto3("message A { option map_entry = true; }"), "map entry"),
        ("AAAA".to_owned(), "FileDescriptorProto"),
        ("message A {".repeat(10_000), "line 1"),
        (format!("option a = {}{};", "{ a ".repeat(10_000), "}".repeat(10_000)), "levels"),
        (format!("message A {{ extensions {}1 to 2 [{}a = 1]; }}", "1,".repeat(999), "a = 1,".repeat(999)), "complex"),
        (format!("extend {}A {{}}", "a . ".repeat(1_000)), "complex"),
        (format!("package {}a; message A {{ optional B b = 1; }}", "a.".repeat(100_000)), "longer"),
    ];
    for (text, expected) in cases {
        let error = ProtobufSchema::parse(&text, &[], Strictness::New).unwrap_err().to_string();
        assert!(error.contains(expected), "{expected}: {error}");
    }
}

#[test]
fn long_tokens_do_not_overflow_the_stack() {
    for filler in ["é", "a", " "] {
        let long = filler.repeat(200_000);
        let schema = parse(&format!("// {long}\noption java_package = \"{long}\";"));
        assert!(schema.serialized().len() > long.len());
    }
}

#[test]
fn each_rule_applies_in_its_direction() {
    let kind = "FIELD_KIND_CHANGED";
    let scalar = "FIELD_SCALAR_KIND_CHANGED";
    let named = "FIELD_NAMED_TYPE_CHANGED";
    let label = "FIELD_NUMERIC_LABEL_CHANGED";
    let left = "ONEOF_FIELD_REMOVED";
    let one = "oneof o { bool a = 1; }";
    let both = "oneof o { bool a = 1; bool b = 2; }";
    let cases = [
        ("optional int32 a = 1;", "optional bool b = 1;", "", ""),
        ("optional int32 a = 1;", "optional sint32 a = 1;", scalar, scalar),
        ("map<string, int32> a = 1;", "map<string, float> a = 1;", scalar, scalar),
        ("optional bytes a = 1;", "optional A a = 1;", kind, kind),
        ("optional A a = 1; message B {}", "optional B a = 1; message B {}", named, named),
        ("optional int32 a = 1;", "repeated int32 a = 1;", label, label),
        ("message B {}", "", "MESSAGE_REMOVED", ""),
        ("", "required bool a = 1;", "REQUIRED_FIELD_ADDED", "REQUIRED_FIELD_REMOVED"),
        (both, one, left, ""),
        ("optional bool a = 1; optional bool b = 2;", both, "MULTIPLE_FIELDS_MOVED_TO_ONEOF", ""),
        ("oneof o { bool a = 1; } optional bool b = 2;", both, "FIELD_MOVED_TO_EXISTING_ONEOF", left),
        ("oneof o { bool a = 1; } oneof p { bool b = 2; }", both, "FIELD_MOVED_TO_EXISTING_ONEOF", left),
        ("oneof p { bool a = 1; } oneof q { bool b = 2; }", both, "FIELD_MOVED_TO_EXISTING_ONEOF", ""),
        (both, "oneof p { bool a = 1; } oneof q { bool b = 2; }", "", "FIELD_MOVED_TO_EXISTING_ONEOF"),
        ("oneof p { bool a = 1; bool b = 2; }", both, "", ""),
    ];
    for (old, new, backward, forward) in cases {
        let [old_schema, new_schema] = [old, new].map(|body| parse(&format!("message A {{ {body} }}")));
        for (direction, expected) in [(Direction::Backward, backward), (Direction::Forward, forward)] {
            let found = new_schema.compare(&old_schema, direction, &mut budget()).unwrap();
            let mut rules: Vec<_> = found.iter().map(|it| it.rule).collect();
            rules.dedup();
            assert_eq!(rules.join(" "), expected, "{old} to {new}, {direction:?}");
        }
    }
}

#[test]
fn change_at_the_end_of_a_long_imported_chain_is_found() {
    let chain: String = (0..10_000).map(|i| format!("message T{i} {{ T{} next = 1; }}", i + 1)).collect();
    let [old, new] = ["string", "int32"].map(|last| {
        let import = proto3(&format!("{chain} message T10000 {{ {last} end = 1; T0 first = 2; }}"));
        let references = [Reference { name: "t.proto", text: &import }];
        let text = proto3("import \"t.proto\"; message A { T0 t = 1; }");
        ProtobufSchema::parse(&text, &references, Strictness::New).unwrap()
    });
    let found = new.compare(&old, Direction::Backward, &mut budget()).unwrap();
    let found: Vec<_> = found.iter().map(|it| (it.rule, it.path.as_str())).collect();
    assert_eq!(found, [("FIELD_SCALAR_KIND_CHANGED", "T10000.end"), ("FIELD_NAMED_TYPE_CHANGED", "A.t")]);
    assert_eq!(new.compare(&old, Direction::Backward, &mut Budget::new(100)), Err(TooComplex));
}

#[test]
fn message_indexes_work_with_and_without_map_entries() {
    let schema = parse(&proto3("package p; message A {} message B { map<bool, A> m = 1; message C {} }"));
    for (indexes, name) in [(&[1, 0], Some("p.B.C")), (&[1, 1], Some("p.B.C")), (&[1, 2], None), (&[2, 0], None)] {
        assert_eq!(schema.record_name(indexes).as_deref(), name);
    }
    assert_eq!(schema.message_indexes("B.C"), Some(vec![1, 0]));
    assert_eq!(schema.message_indexes("p.A"), Some(vec![0]));
    assert_eq!(schema.message_indexes("C"), None);
}

#[test]
fn validation_names_the_failing_field() {
    let new = parse(&proto3("message A { string s = 1; repeated fixed32 n = 2; repeated A a = 3; }"));
    let old = parse("message A { required string s = 1; optional group G = 2 { required bool b = 1; } }");
    let cases: [(&ProtobufSchema, &[u8], Option<&str>); 12] = [
        (&new, b"\x0a\x01a\x12\x04abcd\x15abcd\x48\x01\x4b\x08\x01\x4c", None),
        (&new, b"\x08\x01", Some("s")),
        (&new, b"\x12\x03abc", Some("n")),
        (&new, b"\x1a\x00\x0a\x00\x1a\x03\x0a\x01\xff", Some("a[1].s")),
        (&new, b"\x0a\x80\x80\x80\x80\x80\x80\x80\x80\x10", Some("s")),
        (&new, b"\x4b", Some("#9")),
        (&new, b"\x4c", Some("#9")),
        (&new, b"\x00", Some("")),
        (&old, b"\x0a\x01\xff\x13\x08\x01\x14", None),
        (&old, b"", Some("s")),
        (&old, b"\x0a\x00\x13\x14", Some("g.b")),
        (&old, b"\x0a\x00\x13\x08\x01", Some("g")),
    ];
    for (schema, payload, path) in cases {
        let error = schema.validate(&[0], payload, &mut budget()).err();
        assert_eq!(error.map(|error| error.path).as_deref(), path, "{payload:?}");
    }
}

#[test]
fn deeply_nested_payloads_are_rejected() {
    let schema =
        parse(&proto3("import \"google/protobuf/any.proto\"; message A { A a = 1; google.protobuf.Any b = 2; }"));
    let messages = (0..1_000).fold(Vec::new(), |inner, _| delimited(0x0a, &inner));
    let any = |inner: &[u8]| [delimited(0x0a, b"type.googleapis.com/A"), delimited(0x12, inner)].concat();
    let packed = (0..1_000).fold(Vec::new(), |inner, _| delimited(0x12, &any(&inner)));
    for payload in [messages, packed, vec![0x4b; 10_000]] {
        assert!(schema.decode(&[0], &payload, &mut budget()).unwrap_err().reason.contains("too complex"));
    }
}

#[test]
fn json_round_trips() {
    let schema = parse(&proto3(
        "import \"google/protobuf/timestamp.proto\";
         message A { int64 big_id = 1; string s = 2; map<string, bool> m = 3; google.protobuf.Timestamp at = 4; }",
    ));
    let payload = schema.encode(&[0], r#"{"bigId":7,"m":{"k":true},"at":"2020-01-01T00:00:00Z"}"#).unwrap();
    let json = schema.decode(&[0], &payload, &mut budget()).unwrap();
    assert_eq!(json, r#"{"big_id":"7","s":"","m":{"k":true},"at":"2020-01-01T00:00:00Z"}"#);
    assert_eq!(schema.encode(&[0], &json), Ok(payload));
    assert!(schema.encode(&[0], r#"{"other":1}"#).unwrap_err().reason.contains("other"));
    assert_eq!(parse(PROTO2).encode(&[0], "{}").unwrap_err().path, "s");
}
