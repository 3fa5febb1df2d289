//! Classifies errors by what the user can do about them.

use ottla_client::ErrorCode;

/// The class of an error, which determines an exit code or an HTTP status.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub enum Failure {
    /// The request is invalid, and would fail again.
    Invalid,
    /// The resource does not exist.
    NotFound,
    /// The cluster did not respond in time. It may have executed the request.
    TimedOut,
    /// A server is not reachable.
    Unreachable,
    /// The credentials were rejected.
    Authentication,
    /// An ACL or a policy forbids the request.
    NotAuthorized,
    /// The resource already exists, or is in the wrong state.
    Conflict,
    /// The cluster lacks a feature.
    Unsupported,
    /// Any other failure.
    Other,
}

impl From<ErrorCode> for Failure {
    #[allow(clippy::wildcard_enum_match_arm, reason = "most error codes are internal to brokers or to the clients")]
    fn from(code: ErrorCode) -> Self {
        use ErrorCode as E;
        match code {
            E::InvalidTopicException
            | E::InvalidGroupId
            | E::InvalidPartitions
            | E::InvalidReplicationFactor
            | E::InvalidReplicaAssignment
            | E::InvalidConfig
            | E::InvalidRegularExpression
            | E::InvalidSessionTimeout
            | E::InvalidTransactionTimeout
            | E::UnacceptableCredential
            | E::OffsetOutOfRange => Self::Invalid,
            E::UnknownTopicOrPartition
            | E::UnknownTopicId
            | E::GroupIdNotFound
            | E::TransactionalIdNotFound
            | E::ResourceNotFound
            | E::BrokerIdNotRegistered
            | E::LogDirNotFound
            | E::VoterNotFound => Self::NotFound,
            E::RequestTimedOut => Self::TimedOut,
            E::NetworkException | E::BrokerNotAvailable => Self::Unreachable,
            E::SaslAuthenticationFailed | E::UnsupportedSaslMechanism | E::IllegalSaslState => Self::Authentication,
            E::TopicAuthorizationFailed
            | E::GroupAuthorizationFailed
            | E::ClusterAuthorizationFailed
            | E::TransactionalIdAuthorizationFailed
            | E::PolicyViolation => Self::NotAuthorized,
            E::TopicAlreadyExists
            | E::NonEmptyGroup
            | E::GroupSubscribedToTopic
            | E::InconsistentGroupProtocol
            | E::UnknownMemberId
            | E::RebalanceInProgress
            | E::FencedInstanceId
            | E::UnreleasedInstanceId
            | E::ReassignmentInProgress
            | E::NoReassignmentInProgress
            | E::ConcurrentTransactions
            | E::InvalidTxnState
            | E::InvalidProducerEpoch
            | E::ProducerFenced => Self::Conflict,
            E::UnsupportedVersion
            | E::UnsupportedCompressionType
            | E::UnsupportedAssignor
            | E::TopicDeletionDisabled
            | E::SecurityDisabled => Self::Unsupported,
            _ => Self::Other,
        }
    }
}
