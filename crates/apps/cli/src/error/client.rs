//! Translates the errors of the client library and of the operations.

use ottla_client::{Admin, ConnectionError, ConnectionFailure, Error as ClientError, ProduceError};
use ottla_operations::contents::{self, Cause};
use ottla_operations::failure::{self, Failure, Rejection};
use ottla_operations::plan::OutOfDate;
use ottla_operations::responsive::missing_controller;
use ottla_protocol::ErrorCode;

use super::{Error, Exit};

impl From<ClientError> for Error {
    #[allow(clippy::wildcard_enum_match_arm, reason = "the other errors have nothing to add to their message")]
    fn from(error: ClientError) -> Self {
        // If the TLS handshake or the login failed, report that failure. The timeout is only its symptom.
        if let Some(connection) = error.connection_error().filter(|it| is_security_failure(it)) {
            return connection.into();
        }

        let exit = match &error {
            ClientError::Connection(connection) => return connection.into(),
            ClientError::Config(_) | ClientError::InvalidArgument(_) => Exit::Usage,
            ClientError::TimedOut { .. }
            | ClientError::Unresponsive { .. }
            | ClientError::Produce { cause: ProduceError::Expired { .. } | ProduceError::MetadataTimeout, .. } => {
                Exit::TimedOut
            }
            other => other.code().map_or(Exit::Failure, exit_for),
        };

        let mut converted = Self::new(exit, as_message(&error.to_string()));
        converted.0.kafka = error.code();

        match (error.connection_error(), exit) {
            (Some(_), _) => converted.hint(DOCTOR_HINT),
            (None, _) if error.produce_error() == Some(ProduceError::Request(ErrorCode::PolicyViolation)) => {
                converted.hint("the topic still belongs to the source of a mirror; see `ottla mirror status`")
            }
            (None, Exit::TimedOut) => converted.hint(TIMEOUT_HINT),
            (None, Exit::NotAuthorized) if error.code() != Some(ErrorCode::PolicyViolation) => converted.hint(ACL_HINT),
            (None, _) if error.code() == Some(ErrorCode::SecurityDisabled) => converted.hint(AUTHORIZER_HINT),
            (None, _) => converted,
        }
    }
}

impl Error {
    /// Reports that a command has given up, because a part of the cluster is missing.
    pub(crate) fn outage(message: String) -> Self {
        Self::new(Exit::TimedOut, message).hint(TIMEOUT_HINT)
    }

    /// Converts the rejection of a change that would lock out the caller or a super user.
    pub(crate) fn lockout(rejection: Rejection) -> Self {
        Self::from(rejection).code("LOCKOUT")
    }

    /// Returns whether this is a denial that an ACL would usually resolve.
    pub(crate) fn suggests_acls(&self) -> bool {
        self.0.exit == Exit::NotAuthorized && self.0.kafka.is_some_and(|code| code != ErrorCode::PolicyViolation)
    }

    /// Gives a denial another cause and remedy.
    pub(crate) fn instead_of_acls(mut self, why: &str, hint: String) -> Self {
        self.0.hints = vec![hint];
        self.also_because(why.to_owned())
    }

    /// Converts the error of a request to the controller, which `forwarder` has sent.
    pub(crate) fn of_controller(forwarder: &Admin, error: ClientError) -> Self {
        match missing_controller(forwarder, &error) {
            Some(message) => Self::outage(message),
            None => error.into(),
        }
    }
}

const TIMEOUT_HINT: &str = "`ottla cluster health`, or a longer --timeout";
const DOCTOR_HINT: &str = "`ottla doctor` checks the connection to every broker";
const ACL_HINT: &str = "an administrator can find the missing permission with `ottla acl check`";
const AUTHORIZER_HINT: &str =
    "set authorizer.class.name=org.apache.kafka.metadata.authorizer.StandardAuthorizer on every node";

/// Returns whether the server was reached, but the TLS handshake or the login failed.
pub(crate) const fn is_security_failure(error: &ConnectionError) -> bool {
    matches!(error.failure, ConnectionFailure::Tls | ConnectionFailure::Authentication)
}

impl From<&ConnectionError> for Error {
    fn from(error: &ConnectionError) -> Self {
        let exit = if is_security_failure(error) { Exit::Authentication } else { Exit::CannotConnect };
        Self::new(exit, as_message(&error.to_string())).hint(DOCTOR_HINT)
    }
}

impl From<failure::Error> for Error {
    fn from(error: failure::Error) -> Self {
        match error {
            failure::Error::Client(error) => error.into(),
            failure::Error::Rejected(rejection) => (*rejection).into(),
        }
    }
}

impl From<Rejection> for Error {
    fn from(Rejection { failure, message, why, hint, code }: Rejection) -> Self {
        let mut error = Self::new(failure.into(), message);
        error.0.why = why;
        error.0.hints = Vec::from_iter(hint);
        error.0.kafka = code;
        error
    }
}

impl From<OutOfDate> for Error {
    fn from(error: OutOfDate) -> Self {
        Self::new(Exit::Conflict, error.to_string()).code("OUT_OF_DATE").hint("run the command again")
    }
}

impl From<contents::Error> for Error {
    fn from(contents::Error { cause, why, tasks, hints, is_partial }: contents::Error) -> Self {
        let mut error = match *cause {
            Cause::Client(error) => Self::from(error),
            Cause::Registry(error) => Self::from(error),
            Cause::Rejected(rejection) => Self::from(rejection),
            Cause::Lockout(rejection) => Self::lockout(rejection),
        };

        if let Some(why) = why {
            error = error.why(why);
        }
        for task in tasks {
            error = error.context(task);
        }
        error.0.hints.extend(hints);

        if is_partial { error.with_exit(Exit::Partial) } else { error }
    }
}

impl From<ErrorCode> for Error {
    fn from(code: ErrorCode) -> Self {
        ClientError::from(code).into()
    }
}

/// Removes a sentence's full stop and lowercases its first letter, unless it starts with an acronym or an error code.
fn as_message(sentence: &str) -> String {
    let mut message = sentence.trim_end_matches('.').to_owned();
    let first_word = message.split(' ').next().unwrap_or_default();
    if first_word.chars().skip(1).all(char::is_lowercase)
        && let Some(initial) = message.get_mut(..1)
    {
        initial.make_ascii_lowercase();
    }
    message
}

fn exit_for(code: ErrorCode) -> Exit {
    Failure::from(code).into()
}

impl From<Failure> for Exit {
    fn from(failure: Failure) -> Self {
        match failure {
            Failure::Invalid => Self::Usage,
            Failure::NotFound => Self::NotFound,
            Failure::TimedOut => Self::TimedOut,
            Failure::Unreachable => Self::CannotConnect,
            Failure::Authentication => Self::Authentication,
            Failure::NotAuthorized => Self::NotAuthorized,
            Failure::Conflict => Self::Conflict,
            Failure::Unsafe => Self::Unsafe,
            Failure::Unsupported => Self::Unsupported,
            Failure::Other => Self::Failure,
        }
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn error_codes_have_the_documented_exit_codes() {
        use ErrorCode as E;
        for (code, exit_code) in [
            (E::MessageTooLarge, 1),
            (E::InvalidConfig, 2),
            (E::UnknownTopicOrPartition, 3),
            (E::RequestTimedOut, 4),
            (E::NetworkException, 5),
            (E::SaslAuthenticationFailed, 6),
            (E::UnsupportedSaslMechanism, 6),
            (E::IllegalSaslState, 6),
            (E::TopicAuthorizationFailed, 7),
            (E::GroupAuthorizationFailed, 7),
            (E::ClusterAuthorizationFailed, 7),
            (E::TransactionalIdAuthorizationFailed, 7),
            (E::PolicyViolation, 7),
            (E::TopicAlreadyExists, 8),
            (E::UnsupportedVersion, 12),
            (E::UnsupportedCompressionType, 12),
            (E::UnsupportedAssignor, 12),
            (E::TopicDeletionDisabled, 12),
            (E::SecurityDisabled, 12),
        ] {
            assert_eq!((exit_for(code) as u8, Error::from(code).exit_code()), (exit_code, exit_code), "{code:?}");
        }
    }
}
