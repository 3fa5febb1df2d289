//! Tells the tools of operators from applications. Both send the same requests to look up topics and groups.

/// The default `client.id` of Ottla's commands.
const COMMAND_ID: &str = "ottla";
/// How the default `client.id` of Java's admin client starts, which Apache Kafka's scripts use.
const JAVA_ADMIN_PREFIX: &str = "adminclient-";

/// Returns whether `client_id` is the default of an administrative tool.
#[must_use]
pub fn is_tool(client_id: &str) -> bool {
    client_id == COMMAND_ID || client_id.starts_with(JAVA_ADMIN_PREFIX)
}
