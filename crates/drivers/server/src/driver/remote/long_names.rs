//! Maps keys to the paths of a directory store, in which a name has at most 255 bytes.
//!
//! A topic's name and id can be longer together. Such a name continues in a subdirectory. Kafka's plugin cannot store
//! it at all, and all other keys are their own path.

const MAX_NAME_BYTES: usize = 255;
/// Ends a name that continues in a subdirectory. No topic name or id contains it.
const MARK: char = '+';

/// Returns the path of the object or the directory `key`.
pub(super) fn to_path(key: &str) -> String {
    let mut names = Vec::new();
    for mut name in key.split('/') {
        while name.len() > MAX_NAME_BYTES
            && let Some((start, rest)) = name.split_at_checked(MAX_NAME_BYTES - 1)
        {
            names.push(format!("{start}{MARK}"));
            name = rest;
        }

        names.push(name.to_owned());
    }

    names.join("/")
}

/// Reverses [`to_path`].
pub(super) fn to_key(path: &str) -> String {
    let mut key = String::new();
    for name in path.split('/') {
        key.push_str(name);
        if is_continued(name) {
            key.pop();
        } else {
            key.push('/');
        }
    }

    key.pop();
    key
}

/// Returns whether a directory's name is only the start of the names in it.
pub(super) fn is_continued(name: &str) -> bool {
    name.len() == MAX_NAME_BYTES && name.ends_with(MARK)
}
