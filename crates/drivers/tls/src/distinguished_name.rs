//! Distinguished names in the RFC 2253 form of Java's `X500Principal.getName()`. ACLs contain these strings, so they
//! must be the same as in Kafka.

use x509_parser::asn1_rs::{Any, Class, Tag, ToDer};
use x509_parser::x509::AttributeTypeAndValue;

use crate::settings::CLIENT_AUTH;
use crate::{TlsError, certificate};

const KEYWORDS: [(&str, &str); 9] = [
    ("2.5.4.3", "CN"),
    ("2.5.4.6", "C"),
    ("2.5.4.7", "L"),
    ("2.5.4.8", "ST"),
    ("2.5.4.9", "STREET"),
    ("2.5.4.10", "O"),
    ("2.5.4.11", "OU"),
    ("0.9.2342.19200300.100.1.1", "UID"),
    ("0.9.2342.19200300.100.1.25", "DC"),
];

/// Returns the subject of a DER certificate as Java prints it, for example `CN=alice,O=Acme\, Inc.`.
///
/// # Errors
/// If the certificate is malformed.
pub fn subject_name(certificate: &[u8]) -> Result<String, TlsError> {
    let certificate = certificate::parse(certificate).map_err(|error| TlsError::new(CLIENT_AUTH, error))?;
    let mut names = Vec::new();
    for name in certificate.subject().iter() {
        let attributes: Option<Vec<_>> = name.iter().map(format_attribute).collect();
        names.push(attributes.ok_or_else(|| TlsError::new(CLIENT_AUTH, "the subject is malformed"))?.join("+"));
    }

    names.reverse();
    Ok(names.join(","))
}

fn format_attribute(attribute: &AttributeTypeAndValue<'_>) -> Option<String> {
    let oid = attribute.attr_type().to_id_string();
    let keyword = KEYWORDS.iter().find(|(known, _)| *known == oid).map(|(_, keyword)| *keyword);
    if let (Some(keyword), Some(text)) = (keyword, decode(attribute.attr_value())) {
        return Some(format!("{keyword}={}", escape(&text)));
    }

    let hex: String = attribute.attr_value().to_der_vec().ok()?.iter().map(|byte| format!("{byte:02x}")).collect();
    Some(format!("{}=#{hex}", keyword.unwrap_or(&oid)))
}

/// Decodes `value` as a string, or returns `None` if it is not a well-formed string. Decoding is strict, because a
/// lossy conversion could map different subjects to the same name.
fn decode(value: &Any<'_>) -> Option<String> {
    let utf8 = || str::from_utf8(value.data).ok().map(str::to_owned);
    match value.tag() {
        _ if value.class() != Class::Universal => None,
        Tag::Utf8String | Tag::PrintableString | Tag::Ia5String | Tag::GeneralString => utf8(),
        Tag::T61String => utf8().or_else(|| Some(value.data.iter().copied().map(char::from).collect())),
        Tag::BmpString => {
            let (pairs, []) = value.data.as_chunks() else { return None };
            char::decode_utf16(pairs.iter().copied().map(u16::from_be_bytes)).map(Result::ok).collect()
        }
        _ => None,
    }
}

fn escape(text: &str) -> String {
    const PADDING: [char; 2] = [' ', '\r'];

    let unpadded = text.len() - text.trim_start_matches(PADDING).len()..text.trim_end_matches(PADDING).len();
    let mut escaped = String::new();
    for (index, character) in text.char_indices() {
        match character {
            '\0' => escaped.push_str("\\00"),
            _ if ",=+<>#;\"\\".contains(character) || !unpadded.contains(&index) => escaped.extend(['\\', character]),
            _ => escaped.push(character),
        }
    }

    escaped
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn subject_is_the_same_as_in_java() {
        let name = subject_name(include_bytes!("../testdata/names.der")).unwrap();
        assert_eq!(name, include_str!("../testdata/names.txt").trim_end());
    }

    #[test]
    fn strings_are_decoded_without_loss() {
        let decode = |tag, data| decode(&Any::from_tag_and_data(tag, data));
        assert_eq!(decode(Tag::BmpString, b"\0K\0\xf6").as_deref(), Some("Kö"));
        assert_eq!(decode(Tag::T61String, b"K\xf6").as_deref(), Some("Kö"));
        assert_eq!(decode(Tag::BmpString, b"\0K\0"), None);
        assert_eq!(decode(Tag::Utf8String, b"K\xf6"), None);
        assert_eq!(escape("a\0 b"), r"a\00 b");
    }
}
