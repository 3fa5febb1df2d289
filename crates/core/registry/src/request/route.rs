//! The routes of the REST API.

use ottla_schema::limits::excerpt;
use ottla_schema::wire::{Guid, SchemaKey};

use super::operation::{Operation, SchemaView, SubjectOperation, VersionSelector};
use super::parameters::Parameter;
use super::query::{Query, percent_decode};
use super::{HttpRequest, body};
use crate::error::{ApiError, ApiResult, Code};
use crate::subject::{DEFAULT_CONTEXT, SubjectName, context_name};

const VERSION: &str = concat!(r#"{"version":""#, env!("CARGO_PKG_VERSION"), r#"","commitId":"unknown"}"#);

pub(super) fn parse(http: &HttpRequest<'_>) -> ApiResult<(Operation, Query)> {
    // Segments are decoded after splitting, because a subject may contain an encoded slash.
    let segments: Vec<&str> = http.path.split('/').filter(|segment| !segment.is_empty()).collect();
    let (context, segments) = match segments.as_slice() {
        ["contexts", context, rest @ ..] if !rest.is_empty() => (Some(parse_context(context)?), rest),
        all => (None, all),
    };

    let operation = route(http, segments, context.as_deref().unwrap_or(DEFAULT_CONTEXT))?;
    let query = Query::parse(http.query, Parameter::of(&operation), context)?;
    Ok((operation, query))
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
        ["ottla", "issued-ids", name] if http.method == "PUT" => {
            Ok(Operation::SkipIds(parse_context(name)?, body::max_id(http.body)?))
        }
        ["associations", "resources", _, _] => only("GET", Operation::ListAssociations),
        ["v1", "metadata", "id"] => only("GET", Operation::GetClusterId),
        ["v1", "metadata", "version"] => only("GET", Operation::Constant(VERSION)),
        ["v1", "metadata", "deployment"] => only("GET", Operation::Constant(r#"{"attributes":[]}"#)),
        [] => only("GET", Operation::Constant("{}")),
        _ => Err(no_route()),
    }
}

fn on_subject(subject: &str, operation: SubjectOperation) -> ApiResult<Operation> {
    Ok(Operation::Subject(percent_decode(subject)?.into_owned(), operation))
}

fn route_subject(http: &HttpRequest<'_>, segments: &[&str]) -> ApiResult<SubjectOperation> {
    Ok(match (http.method, segments) {
        ("POST", []) => SubjectOperation::LookUp(body::submission(http.body)?),
        ("DELETE", []) => SubjectOperation::Delete,
        ("GET", ["metadata"]) => SubjectOperation::FindByMetadata,
        ("GET", ["versions"]) => SubjectOperation::ListVersions,
        ("POST", ["versions"]) => SubjectOperation::Register(body::submission(http.body)?),
        ("GET", ["versions", version]) => SubjectOperation::GetVersion(parse_version(version)?),
        ("DELETE", ["versions", version]) => SubjectOperation::DeleteVersion(parse_version(version)?),
        ("GET", ["versions", version, "schema"]) => SubjectOperation::GetText(parse_version(version)?),
        ("GET", ["versions", version, "referencedby"]) => SubjectOperation::ListReferrers(parse_version(version)?),
        ("POST", ["versions", version, "tags"]) => {
            SubjectOperation::ChangeTags(parse_version(version)?, body::tag_change(http.body)?)
        }
        (_, [] | ["metadata" | "versions"] | ["versions", _] | ["versions", _, "schema" | "referencedby" | "tags"]) => {
            return Err(method_not_allowed());
        }
        _ => return Err(no_route()),
    })
}

fn route_compatibility(http: &HttpRequest<'_>, version: Option<&str>) -> ApiResult<SubjectOperation> {
    if http.method != "POST" {
        return Err(method_not_allowed());
    }
    Ok(SubjectOperation::CheckCompatibility(version.map(parse_version).transpose()?, body::submission(http.body)?))
}

fn route_config(http: &HttpRequest<'_>, scope: SubjectName) -> ApiResult<Operation> {
    match http.method {
        "GET" => Ok(Operation::GetConfig(scope)),
        "PUT" => Ok(Operation::UpdateConfig(scope, body::config_update(http.body)?)),
        "DELETE" => Ok(Operation::DeleteConfig(scope)),
        _ => Err(method_not_allowed()),
    }
}

fn route_mode(http: &HttpRequest<'_>, scope: SubjectName) -> ApiResult<Operation> {
    match http.method {
        "GET" => Ok(Operation::GetMode(scope)),
        "PUT" => Ok(Operation::SetMode(scope, body::mode(http.body)?)),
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

fn no_route() -> ApiError {
    Code::NoRoute.with("HTTP 404 Not Found")
}

fn method_not_allowed() -> ApiError {
    Code::MethodNotAllowed.with("HTTP 405 Method Not Allowed")
}
