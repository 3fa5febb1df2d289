//! The message syntax that SCRAM and OAUTHBEARER share (RFC 5801, section 4).

/// The header of a client that uses neither channel binding nor an authorization identity.
pub(crate) const GS2_HEADER: &str = "n,,";
/// [`GS2_HEADER`] in Base64.
pub(crate) const GS2_HEADER_BASE64: &str = "biws";
/// Ends each field of an OAUTHBEARER message.
pub(crate) const SEPARATOR: char = '\x01';

/// A client's first message, split after its GS2 header.
pub(crate) struct FirstMessage<'a> {
    pub(crate) header: &'a str,
    /// The identity that the client asks to act as.
    pub(crate) authorization_id: Option<String>,
    pub(crate) body: &'a str,
}

impl<'a> FirstMessage<'a> {
    /// Returns `None` if the header is malformed or requires channel binding, which Kafka does not have.
    pub(crate) fn parse(message: &'a [u8]) -> Option<Self> {
        let text = str::from_utf8(message).ok()?;
        let (identity, body) = text.strip_prefix(['n', 'y'])?.strip_prefix(',')?.split_once(',')?;
        let authorization_id = match identity {
            "" | "a=" => None,
            _ => Some(unescape_name(identity.strip_prefix("a=")?)?),
        };
        Some(Self { header: text.strip_suffix(body)?, authorization_id, body })
    }
}

pub(crate) fn escape_name(name: &str) -> String {
    name.replace('=', "=3D").replace(',', "=2C")
}

/// Returns `None` for an empty name and for an unknown escape sequence.
pub(crate) fn unescape_name(escaped: &str) -> Option<String> {
    let is_valid = escaped.split('=').skip(1).all(|part| part.starts_with("2C") || part.starts_with("3D"));
    (is_valid && !escaped.is_empty()).then(|| escaped.replace("=2C", ",").replace("=3D", "="))
}

pub(crate) fn xor(left: &[u8], right: &[u8]) -> Vec<u8> {
    left.iter().zip(right).map(|(left, right)| left ^ right).collect()
}
