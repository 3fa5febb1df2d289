//! The JSON that a user fills in to produce a record with a schema.

use ottla_operations::registry::{Encoder, SubjectVersion};
use schemars::JsonSchema;
use serde::{Deserialize, Serialize};

use crate::api::{ApiError, Result, User};

#[derive(Debug, Deserialize, JsonSchema)]
pub(super) struct TemplateQuery {
    /// `SUBJECT[:VERSION]`. The default is the latest version.
    schema: String,
    /// The Protobuf message. The default is the first.
    message: Option<String>,
}

/// A starting point for a key or a value.
#[derive(Debug, Serialize, JsonSchema)]
pub(super) struct Template {
    /// The messages of a Protobuf schema, in order.
    messages: Vec<String>,
    /// JSON with a placeholder for every field; null if the schema is too large for that.
    text: Option<String>,
}

pub(super) async fn template(user: User, TemplateQuery { schema, message }: TemplateQuery) -> Result<Template> {
    let name: SubjectVersion = schema.parse().map_err(ApiError::invalid)?;
    let (_, schema) = user.registry()?.parse_version(&name).await?;
    let messages = schema.message_names().into_iter().map(str::to_owned).collect();
    Ok(Template { messages, text: Encoder::new(schema, message.as_deref())?.template().ok() })
}
