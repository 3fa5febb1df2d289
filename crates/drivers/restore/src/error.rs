//! The errors of a restore.

use ottla_storage::StartError;
use ottla_storage::remote::SelectError;
use ottla_storage_api::log::StorageError;

/// An error that ends a restore. A later attempt continues with what is already downloaded.
#[derive(Debug, thiserror::Error)]
#[non_exhaustive]
pub enum RestoreError {
    /// The settings, the log directories or the backup do not allow the operation.
    #[error("{0}")]
    Refused(String),
    /// The store has several backups, and none was chosen.
    #[error("the store has the backups of several clusters")]
    Ambiguous,
    /// Records are lost, and that was not accepted.
    #[error("the backup has missing or damaged objects")]
    Loss,
    /// The restore point cannot be found.
    #[error(transparent)]
    Select(#[from] SelectError),
    /// A request to the store or a write to a log has failed.
    #[error(transparent)]
    Storage(#[from] StorageError),
    /// The log directories cannot be opened.
    #[error(transparent)]
    LogDirs(#[from] StartError),
    /// A request to the running cluster has failed.
    #[error("cannot {task}: {error}")]
    Request {
        /// What the restore was doing, such as "publish the topic".
        task: String,
        /// Why it has failed.
        error: ottla_admin::Error,
    },
    /// A file cannot be written.
    #[error("cannot write to the metadata log directory: {0}")]
    Io(#[from] std::io::Error),
}

/// Returns a function that adds the `task` to the error of a request.
pub(crate) fn during(task: impl ToString) -> impl FnOnce(ottla_admin::Error) -> RestoreError {
    move |error| RestoreError::Request { task: task.to_string(), error }
}

pub(crate) fn refuse<T>(reason: impl Into<String>) -> Result<T, RestoreError> {
    Err(RestoreError::Refused(reason.into()))
}
