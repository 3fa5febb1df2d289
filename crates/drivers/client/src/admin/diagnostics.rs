//! Ottla's extension for reports that no Kafka API offers (ADR 0018).

use bytes::Bytes;
use ottla_client_core::Diagnostic;
use ottla_protocol::ids::NodeId;

use super::{Admin, Result, Target};

impl Admin {
    /// Returns one broker's report as JSON. The request is not retried.
    ///
    /// # Errors
    /// UNSUPPORTED_VERSION if the broker lacks the extension, as Apache Kafka does. NOT_COORDINATOR if it does not
    /// coordinate the group.
    pub async fn diagnostic(&self, broker: NodeId, report: Diagnostic<'_>) -> Result<Bytes> {
        let response = self.operation("reading a report").call(Target::Broker(broker), report.request()).await?;
        Ok(report.read(&response)?)
    }
}
