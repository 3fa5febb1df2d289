//! The routes of the REST API.

use ottla_schema::limits::excerpt;
use ottla_schema::wire::{Guid, SchemaKey};
use serde::Deserialize;
use serde::de::DeserializeOwned;

use super::HttpRequest;
use super::query::{Query, percent_decode};
use crate::config::{ConfigUpdate, Mode};
use crate::content::{Content, SchemaFields};
use crate::error::{ApiError, ApiResult, Code};
use crate::metadata::RuleSet;
use crate::subject::{SubjectName, context_name};

/// What a request asks for.
#[derive(Debug)]
pub(crate) enum Operation {
    /// A route whose response is always this JSON.
    Constant(&'static str),
    ListSubjects,
    ListSchemas,
    Schema(SchemaKey, SchemaView),
    /// An operation on a subject. The subject's context and alias are not yet resolved.
    Subject(String, SubjectOperation),
    GetConfig(SubjectName),
    UpdateConfig(SubjectName, Box<ConfigUpdate>),
    DeleteConfig(SubjectName),
    GetMode(SubjectName),
    SetMode(SubjectName, Mode),
    DeleteMode(SubjectName),
    ListContexts,
    DeleteContext(String),
}

/// What to return about a schema that is given by id or GUID.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub(crate) enum SchemaView {
    Entry,
    Text,
    Subjects,
    Versions,
    Ids,
}

/// An operation that follows the subject's alias.
#[derive(Debug)]
pub(crate) enum SubjectOperation {
    Register(Box<Submission>),
    LookUp(Box<Submission>),
    CheckCompatibility(Option<VersionSelector>, Box<Submission>),
    ListVersions,
    GetVersion(VersionSelector),
    GetText(VersionSelector),
    ListReferrers(VersionSelector),
    FindByMetadata,
    Delete,
    DeleteVersion(VersionSelector),
}

/// A version in a request's path or body.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub(crate) enum VersionSelector {
    Latest,
    Number(i32),
}

/// A schema in a request body.
#[derive(Debug)]
pub(crate) struct Submission {
    pub(crate) content: Content,
    /// Never negative.
    pub(crate) id: Option<i32>,
    /// `Latest` asks for the next version, whatever its number.
    pub(crate) version: Option<VersionSelector>,
}

pub(super) fn parse(http: &HttpRequest<'_>) -> ApiResult<(Operation, Query)> {
    // Segments are decoded after splitting, because a subject may contain an encoded slash.
    let segments: Vec<&str> = http.path.split('/').filter(|segment| !segment.is_empty()).collect();
    let (context, segments) = match segments.as_slice() {
        ["contexts", context, rest @ ..] if !rest.is_empty() => (Some(parse_context(context)?), rest),
        all => (None, all),
    };
    let query = Query::parse(http.query, context)?;
    Ok((route(http, segments, query.context())?, query))
}

fn route(http: &HttpRequest<'_>, segments: &[&str], context: &str) -> ApiResult<Operation> {
    let only = |method: &str, operation: Operation| {
        if http.method == method { Ok(operation) } else { Err(method_not_allowed()) }
    };
    let by_id =
        |id: &str, view| only("GET", Operation::Schema(SchemaKey::Id(id.parse().map_err(|_| no_route())?), view));
    let by_guid = |guid: &str, view| only("GET", Operation::Schema(parse_guid(guid)?, view));
    match *segments {
        ["schemas", "ids", id] => by_id(id, SchemaView::Entry),
        ["schemas", "ids", id, "schema"] => by_id(id, SchemaView::Text),
        ["schemas", "ids", id, "subjects"] => by_id(id, SchemaView::Subjects),
        ["schemas", "ids", id, "versions"] => by_id(id, SchemaView::Versions),
        ["schemas", "guids", guid] => by_guid(guid, SchemaView::Entry),
        ["schemas", "guids", guid, "ids"] => by_guid(guid, SchemaView::Ids),
        ["schemas", "types"] => only("GET", Operation::Constant(r#"["JSON","PROTOBUF","AVRO"]"#)),
        ["schemas"] => only("GET", Operation::ListSchemas),
        ["subjects"] => only("GET", Operation::ListSubjects),
        ["subjects", subject, ref rest @ ..] => on_subject(subject, route_subject(http, rest)?),
        ["compatibility", "subjects", subject, "versions", ref rest @ ..] if rest.len() <= 1 => {
            on_subject(subject, route_compatibility(http, rest.first().copied())?)
        }
        ["config"] => route_config(http, SubjectName::of_context(context)),
        ["config", scope] => route_config(http, SubjectName::parse(&percent_decode(scope)?, context)),
        ["mode"] => route_mode(http, SubjectName::of_context(context)),
        ["mode", scope] => route_mode(http, SubjectName::parse(&percent_decode(scope)?, context)),
        ["contexts"] => only("GET", Operation::ListContexts),
        ["contexts", name] => only("DELETE", Operation::DeleteContext(parse_context(name)?)),
        // Report no associations. Confluent's serializers look up a topic's associated subject before they fall back to
        // the topic name.
        ["associations", "resources", _, _] => only("GET", Operation::Constant("[]")),
        [] => only("GET", Operation::Constant("{}")),
        _ => Err(no_route()),
    }
}

fn on_subject(subject: &str, operation: SubjectOperation) -> ApiResult<Operation> {
    Ok(Operation::Subject(percent_decode(subject)?.into_owned(), operation))
}

fn route_subject(http: &HttpRequest<'_>, segments: &[&str]) -> ApiResult<SubjectOperation> {
    Ok(match (http.method, segments) {
        ("POST", []) => SubjectOperation::LookUp(parse_submission(http.body)?),
        ("DELETE", []) => SubjectOperation::Delete,
        ("GET", ["metadata"]) => SubjectOperation::FindByMetadata,
        ("GET", ["versions"]) => SubjectOperation::ListVersions,
        ("POST", ["versions"]) => SubjectOperation::Register(parse_submission(http.body)?),
        ("GET", ["versions", version]) => SubjectOperation::GetVersion(parse_version(version)?),
        ("DELETE", ["versions", version]) => SubjectOperation::DeleteVersion(parse_version(version)?),
        ("GET", ["versions", version, "schema"]) => SubjectOperation::GetText(parse_version(version)?),
        ("GET", ["versions", version, "referencedby"]) => SubjectOperation::ListReferrers(parse_version(version)?),
        (_, [] | ["metadata" | "versions"] | ["versions", _] | ["versions", _, "schema" | "referencedby"]) => {
            return Err(method_not_allowed());
        }
        _ => return Err(no_route()),
    })
}

fn route_compatibility(http: &HttpRequest<'_>, version: Option<&str>) -> ApiResult<SubjectOperation> {
    if http.method != "POST" {
        return Err(method_not_allowed());
    }
    Ok(SubjectOperation::CheckCompatibility(version.map(parse_version).transpose()?, parse_submission(http.body)?))
}

fn route_config(http: &HttpRequest<'_>, scope: SubjectName) -> ApiResult<Operation> {
    match http.method {
        "GET" => Ok(Operation::GetConfig(scope)),
        "PUT" => Ok(Operation::UpdateConfig(scope, parse_body(http.body)?)),
        "DELETE" => Ok(Operation::DeleteConfig(scope)),
        _ => Err(method_not_allowed()),
    }
}

fn route_mode(http: &HttpRequest<'_>, scope: SubjectName) -> ApiResult<Operation> {
    #[derive(Deserialize)]
    struct Body {
        mode: Option<String>,
    }
    match http.method {
        "GET" => Ok(Operation::GetMode(scope)),
        "PUT" => Ok(Operation::SetMode(scope, Mode::parse(&parse_body::<Body>(http.body)?.mode.unwrap_or_default())?)),
        "DELETE" => Ok(Operation::DeleteMode(scope)),
        _ => Err(method_not_allowed()),
    }
}

fn parse_context(segment: &str) -> ApiResult<String> {
    let name = context_name(&percent_decode(segment)?);
    if name.contains(':') {
        return Err(ApiError::invalid_value(Code::InvalidSubject, "context", &name, "a name without a colon"));
    }
    Ok(name)
}

fn parse_guid(text: &str) -> ApiResult<SchemaKey> {
    let not_found = || Code::SchemaNotFound.with(format!("Schema {} not found", excerpt(text)));
    Guid::parse(text).map(SchemaKey::Guid).ok_or_else(not_found)
}

fn parse_version(text: &str) -> ApiResult<VersionSelector> {
    match text.parse::<i32>() {
        Ok(number @ 1..) => Ok(VersionSelector::Number(number)),
        Ok(-1) => Ok(VersionSelector::Latest),
        Err(_) if text.eq_ignore_ascii_case("latest") => Ok(VersionSelector::Latest),
        Ok(_) | Err(_) => {
            Err(ApiError::invalid_value(Code::InvalidVersion, "version", text, "1 to 2147483647, or 'latest'"))
        }
    }
}

fn parse_submission(body: &[u8]) -> ApiResult<Box<Submission>> {
    let fields: SchemaFields = parse_body(body)?;
    let id = fields.id.filter(|&id| id >= 0);
    let version = match fields.version {
        None | Some(0) => None,
        Some(-1) => Some(VersionSelector::Latest),
        Some(number @ 1..) => Some(VersionSelector::Number(number)),
        Some(number) => return Err(ApiError::invalid_schema(format!("{number} is not a version number"))),
    };
    let content = fields.into_content().map_err(ApiError::invalid_schema)?;
    content.rule_set.iter().try_for_each(RuleSet::validate)?;
    Ok(Box::new(Submission { content, id, version }))
}

fn parse_body<T: DeserializeOwned>(body: &[u8]) -> ApiResult<T> {
    if matches!(body.trim_ascii(), b"" | b"null") {
        return Err(Code::MissingBody.with("The request needs a JSON body."));
    }
    serde_json::from_slice(body)
        .map_err(|error| Code::BadRequest.with(format!("Malformed request body: {}", excerpt(&error.to_string()))))
}

fn no_route() -> ApiError {
    Code::NoRoute.with("HTTP 404 Not Found")
}

fn method_not_allowed() -> ApiError {
    Code::MethodNotAllowed.with("HTTP 405 Method Not Allowed")
}
