//! The parameters in the query string.

use std::borrow::Cow;

use percent_encoding::percent_decode_str;

use crate::error::{ApiError, ApiResult, Code};
use crate::state::Visibility;
use crate::subject::{DEFAULT_CONTEXT, split_context};

/// The decoded parameters of a request. Handlers ignore those that they do not know.
#[derive(Debug)]
pub(crate) struct Query {
    parameters: Vec<(String, String)>,
    /// The context in the path prefix `/contexts/{context}`.
    pub(crate) path_context: Option<String>,
    pub(crate) page: Page,
}

/// The part of a list that `offset` and `limit` select.
#[derive(Debug, Clone, Copy)]
pub(crate) struct Page {
    offset: usize,
    limit: usize,
}

impl Page {
    pub(crate) fn of<T>(self, items: impl IntoIterator<Item = T>) -> Vec<T> {
        items.into_iter().skip(self.offset).take(self.limit).collect()
    }
}

impl Query {
    pub(super) fn parse(text: &str, path_context: Option<String>) -> ApiResult<Self> {
        let decode = |text: &str| percent_decode(&text.replace('+', " ")).map(Cow::into_owned);
        let mut query = Self { parameters: Vec::new(), path_context, page: Page { offset: 0, limit: usize::MAX } };
        for pair in text.split('&').filter(|pair| !pair.is_empty()) {
            let (name, value) = pair.split_once('=').unwrap_or((pair, ""));
            query.parameters.push((decode(name)?, decode(value)?));
        }
        query.page.offset = query.count("offset")?.unwrap_or(0);
        query.page.limit = query.count("limit")?.unwrap_or(usize::MAX);
        Ok(query)
    }

    /// Returns all values of a repeated parameter.
    pub(crate) fn all(&self, name: &'static str) -> impl Iterator<Item = &str> {
        self.parameters.iter().filter(move |(key, _)| key == name).map(|(_, value)| value.as_str())
    }

    /// Returns a parameter, unless it is absent or empty.
    pub(crate) fn get(&self, name: &'static str) -> Option<&str> {
        self.all(name).next().filter(|value| !value.is_empty())
    }

    /// Returns a boolean parameter. As in Confluent's registry, any value other than `true` (case-insensitive) is
    /// false.
    pub(crate) fn flag(&self, name: &'static str) -> bool {
        self.get(name).is_some_and(|value| value.eq_ignore_ascii_case("true"))
    }

    pub(crate) fn visibility(&self) -> Visibility {
        if self.flag("deleted") { Visibility::All } else { Visibility::Live }
    }

    /// Returns the context of an unqualified subject.
    pub(crate) fn context(&self) -> &str {
        self.path_context.as_deref().unwrap_or(DEFAULT_CONTEXT)
    }

    /// Returns whether `subject` or the path names a context. If not, reads fall back to other contexts.
    pub(crate) fn is_qualified(&self, subject: &str) -> bool {
        self.path_context.is_some() || split_context(subject).is_some()
    }

    /// Returns an integer parameter, unless it is absent or negative. Clients send -1 for "no limit".
    fn count(&self, name: &'static str) -> ApiResult<Option<usize>> {
        let Some(text) = self.get(name) else { return Ok(None) };
        let number: i64 =
            text.parse().map_err(|_| ApiError::invalid_value(Code::BadRequest, name, text, "an integer"))?;
        Ok(usize::try_from(number).ok())
    }
}

pub(super) fn percent_decode(text: &str) -> ApiResult<Cow<'_, str>> {
    percent_decode_str(text).decode_utf8().map_err(|_| Code::BadRequest.with("The URL is not valid UTF-8."))
}
