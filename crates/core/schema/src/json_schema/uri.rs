//! URI references (RFC 3986). They only identify schemas: nothing is ever retrieved.

/// Resolves `reference` against `base`. Neither has a fragment. Unlike in the RFC, the base may be relative or empty,
/// because the name of a referenced schema often is.
pub(super) fn join(base: &str, reference: &str) -> String {
    let (base_scheme, base_authority, base_path) = split(base);
    let (scheme, authority, path) = split(reference);
    if !scheme.is_empty() {
        format!("{scheme}{authority}{}", remove_dot_segments(path))
    } else if !authority.is_empty() {
        format!("{base_scheme}{authority}{}", remove_dot_segments(path))
    } else if path.starts_with('/') {
        format!("{base_scheme}{base_authority}{}", remove_dot_segments(path))
    } else {
        let top = if base_authority.is_empty() { "" } else { "/" };
        let directory = base_path.rfind('/').map_or(top, |slash| &base_path[..=slash]);
        format!("{base_scheme}{base_authority}{}", remove_dot_segments(&format!("{directory}{path}")))
    }
}

/// Splits a reference at `#`. The fragment is empty if there is none.
pub(super) fn split_fragment(reference: &str) -> (&str, &str) {
    reference.split_once('#').unwrap_or((reference, ""))
}

/// Decodes `%XX` escapes. A `%` that starts no escape stands for itself. Returns `None` if the result is not UTF-8.
pub(super) fn percent_decode(text: &str) -> Option<String> {
    let mut parts = text.split('%');
    let mut bytes = parts.next()?.as_bytes().to_vec();
    for part in parts {
        let digits = part.get(..2).filter(|digits| !digits.starts_with('+'));
        let byte = digits.and_then(|digits| u8::from_str_radix(digits, 16).ok());
        bytes.push(byte.unwrap_or(b'%'));
        bytes.extend_from_slice(&part.as_bytes()[if byte.is_some() { 2 } else { 0 }..]);
    }

    String::from_utf8(bytes).ok()
}

/// Returns the scheme with its `:`, the authority with its `//`, and the rest.
fn split(uri: &str) -> (&str, &str, &str) {
    let colon = uri.find([':', '/']).filter(|&at| uri[at..].starts_with(':'));
    let (scheme, rest) = uri.split_at(colon.map_or(0, |at| at + 1));
    let end = rest.strip_prefix("//").map_or(0, |host| 2 + host.find('/').unwrap_or(host.len()));
    let (authority, path) = rest.split_at(end);
    (scheme, authority, path)
}

fn remove_dot_segments(path: &str) -> String {
    let mut segments: Vec<&str> = Vec::new();
    for segment in path.split('/') {
        match segment {
            "." => {}
            ".." if segments == [""] => {}
            ".." if segments.last().is_some_and(|last| *last != "..") => segments.truncate(segments.len() - 1),
            _ => segments.push(segment),
        }
    }

    segments.join("/")
}
