//! The parameters in the query string.

use std::borrow::Cow;

use ottla_schema::limits::excerpt;
use percent_encoding::percent_decode_str;

use super::parameters::{Kind, Parameter};
use crate::error::{ApiError, ApiResult, Code};
use crate::state::Visibility;
use crate::subject::{DEFAULT_CONTEXT, split_context};

/// The decoded and validated parameters of a request.
#[derive(Debug)]
pub(crate) struct Query {
    parameters: Vec<(Parameter, String)>,
    /// The context in the path prefix `/contexts/{context}`.
    pub(crate) path_context: Option<String>,
}

impl Query {
    /// Parses the query string of an operation that has the parameters `known`.
    ///
    /// # Errors
    /// A value is invalid, or another parameter asks for an effect.
    pub(super) fn parse(text: &str, known: &[Parameter], path_context: Option<String>) -> ApiResult<Self> {
        let decode = |text: &str| percent_decode(&text.replace('+', " ")).map(Cow::into_owned);
        let mut query = Self { parameters: Vec::new(), path_context };
        for pair in text.split('&').filter(|pair| !pair.is_empty()) {
            let (name, value) = pair.split_once('=').unwrap_or((pair, ""));
            let name = decode(name)?;
            let value = decode(value)?;
            if let Some(&parameter) = known.iter().find(|parameter| parameter.has_name(&name)) {
                query.add(parameter, value)?;
                continue;
            }

            let is_default = value.is_empty() || value.eq_ignore_ascii_case("false");
            if !is_default && !Parameter::CARRIED_OVER.iter().any(|parameter| parameter.has_name(&name)) {
                let names: Vec<_> = known.iter().map(|parameter| parameter.name).collect();
                return Err(ApiError::unsupported(Code::BadRequest, "parameter", &name, &names));
            }
        }

        Ok(query)
    }

    fn add(&mut self, parameter: Parameter, value: String) -> ApiResult<()> {
        let unless_in =
            |words: &[&str]| (!words.iter().any(|word| word.eq_ignore_ascii_case(&value))).then(|| words.join(" or "));
        let expected = match parameter.kind {
            Kind::Flag => unless_in(&["true", "false"]),
            Kind::Choice(words) => unless_in(words),
            Kind::Integer => value.parse::<i64>().is_err().then(|| "an integer".to_owned()),
            Kind::Text | Kind::List => None,
        };

        if !value.is_empty()
            && let Some(expected) = expected
        {
            return Err(ApiError::invalid_value(Code::BadRequest, parameter.name, &value, &expected));
        }

        let earlier = if parameter.kind == Kind::List { None } else { self.all(parameter).next() };
        match earlier {
            None => self.parameters.push((parameter, value)),
            Some(earlier) if earlier == value => {}
            Some(earlier) => {
                let expected = format!("only one value, but it is also '{}'", excerpt(earlier));
                return Err(ApiError::invalid_value(Code::BadRequest, parameter.name, &value, &expected));
            }
        }

        Ok(())
    }

    /// Returns all values of a parameter, including empty ones.
    pub(crate) fn all(&self, parameter: Parameter) -> impl Iterator<Item = &str> {
        self.parameters.iter().filter(move |(key, _)| key.name == parameter.name).map(|(_, value)| value.as_str())
    }

    /// Returns the first value of a parameter that is not empty.
    pub(crate) fn get(&self, parameter: Parameter) -> Option<&str> {
        self.all(parameter).find(|value| !value.is_empty())
    }

    /// Returns whether a parameter has this value, in any case.
    pub(crate) fn is(&self, parameter: Parameter, word: &str) -> bool {
        self.get(parameter).is_some_and(|value| value.eq_ignore_ascii_case(word))
    }

    pub(crate) fn flag(&self, parameter: Parameter) -> bool {
        self.is(parameter, "true")
    }

    pub(crate) fn visibility(&self) -> Visibility {
        if self.flag(Parameter::DELETED) { Visibility::All } else { Visibility::Live }
    }

    /// Returns the part of a list that `offset` and `limit` select. Clients send 0 or -1 for "no limit".
    pub(crate) fn page<T>(&self, items: impl IntoIterator<Item = T>) -> Vec<T> {
        let positive = |parameter| self.get(parameter)?.parse::<usize>().ok().filter(|&number| number > 0);
        let offset = positive(Parameter::OFFSET);
        let limit = positive(Parameter::LIMIT);
        items.into_iter().skip(offset.unwrap_or(0)).take(limit.unwrap_or(usize::MAX)).collect()
    }

    /// Returns the context of an unqualified subject.
    pub(crate) fn context(&self) -> &str {
        self.path_context.as_deref().unwrap_or(DEFAULT_CONTEXT)
    }

    /// Returns whether `subject` or the path names a context. If not, reads fall back to other contexts.
    pub(crate) fn is_qualified(&self, subject: &str) -> bool {
        self.path_context.is_some() || split_context(subject).is_some()
    }
}

pub(super) fn percent_decode(text: &str) -> ApiResult<Cow<'_, str>> {
    percent_decode_str(text).decode_utf8().map_err(|_| Code::BadRequest.with("The URL is not valid UTF-8."))
}
