//! Ottla's extension for reports that no Kafka API offers (ADR 0038).

use ottla_client_core::Target;
use ottla_extension::report::Report;
use ottla_protocol::ids::NodeId;

use crate::admin::Admin;
use crate::error::Result;

impl Admin {
    /// Returns the entries of one broker's report. The request is not retried.
    ///
    /// # Errors
    /// UNSUPPORTED_VERSION if the broker lacks the extension, as Apache Kafka does. BROKER_NOT_AVAILABLE while it
    /// starts. An authorization error if the report needs a permission that the user lacks.
    pub async fn report<R: Report>(&self, broker: NodeId, request: &R) -> Result<Vec<R::Entry>> {
        let response = self.operation("reading a report").call(Target::Broker(broker), request.to_request()).await?;
        Ok(R::read(&response)?)
    }
}
