//! Just enough DER encoding to repackage keys for the libraries that read them.

pub(crate) const BIT_STRING: u8 = 0x03;
pub(crate) const OCTET_STRING: u8 = 0x04;
pub(crate) const SEQUENCE: u8 = 0x30;
pub(crate) const EXPLICIT_0: u8 = 0xa0;
pub(crate) const EXPLICIT_1: u8 = 0xa1;

/// Returns the encoding of a value with the identifier octet `tag`.
pub(crate) fn encode(tag: u8, content: &[u8]) -> Vec<u8> {
    let length = match u8::try_from(content.len()) {
        Ok(short @ ..0x80) => vec![short],
        _ => {
            let digits: Vec<u8> = content.len().to_be_bytes().into_iter().skip_while(|byte| *byte == 0).collect();
            let count = u8::try_from(digits.len()).expect("a usize has at most 8 bytes");
            [vec![0x80 | count], digits].concat()
        }
    };
    [&[tag], length.as_slice(), content].concat()
}
