//! AlterUserScramCredentials (KIP-554), and the first credentials of a cluster.

use alloc::format;
use alloc::vec::Vec;
use core::slice;

use ottla_access::scram::{ITERATIONS, ScramCredential, ScramMechanism};
use ottla_collections::OrdMap;
use ottla_protocol::ErrorCode;
use ottla_protocol::messages::alter_user_scram_credentials_request::{
    AlterUserScramCredentialsRequest, ScramCredentialDeletion, ScramCredentialUpsertion,
};
use ottla_protocol::messages::alter_user_scram_credentials_response::{
    AlterUserScramCredentialsResponse, AlterUserScramCredentialsResult,
};
use ottla_protocol::messages::{MetadataRecord, RemoveUserScramCredentialRecord};

use super::Controller;
use super::configs::outcome_to_wire;
use crate::api::ApiError;
use crate::metadata::MetadataCause;
use crate::metadata::image::credential_record;

/// As in Apache Kafka.
const MAX_SALT_BYTES: usize = 1024;

type Alteration = Result<MetadataRecord, ApiError>;

impl Controller {
    /// Writes the configured bootstrap credentials, unless the cluster already has a credential.
    pub(super) fn bootstrap_credentials(&mut self) {
        if !self.image.security.has_credentials() {
            let config = self.config.clone();
            for (user, credential) in &config.security.bootstrap_credentials {
                self.emit(credential_record(user, credential));
            }
        }
    }

    /// Handles AlterUserScramCredentials. Users succeed or fail independently. As in Kafka, a request may alter each
    /// user only once, even for different mechanisms.
    pub(super) fn alter_credentials(
        &mut self,
        request: &AlterUserScramCredentialsRequest,
        cause: &MetadataCause,
    ) -> AlterUserScramCredentialsResponse {
        let deletions = request.deletions.iter().map(|it| (it.name.as_str(), self.check_deletion(it)));
        let upsertions = request.upsertions.iter().map(|it| (it.name.as_str(), check_upsertion(it)));
        let mut by_user: OrdMap<&str, Alteration> = OrdMap::new();
        for (user, alteration) in deletions.chain(upsertions) {
            let alteration = match by_user.remove(user) {
                None => alteration,
                Some(Ok(_)) => {
                    Err(ApiError::new(ErrorCode::DuplicateResource, "A request may alter a user only once."))
                }
                Some(Err(earlier)) => Err(earlier),
            };
            by_user.insert(user, alteration);
        }

        let mut results = Vec::new();
        for (user, alteration) in by_user {
            let (error_code, error_message) = outcome_to_wire(self.alter_credential(alteration, cause));
            results.push(AlterUserScramCredentialsResult {
                user: user.into(),
                error_code,
                error_message,
                ..Default::default()
            });
        }

        AlterUserScramCredentialsResponse { results, ..Default::default() }
    }

    fn alter_credential(&mut self, alteration: Alteration, cause: &MetadataCause) -> Result<(), ApiError> {
        self.check_record_limit(1)?;
        let record = alteration?;
        // Strimzi's operator stores each credential again and again, and a change closes the user's connections.
        if self.repeats_newest(&record) {
            return Ok(());
        }

        self.check_last_user(&record)?;
        self.admit_security_records(slice::from_ref(&record), cause)?;

        self.emit(record);
        Ok(())
    }

    /// Whether `record` repeats its user's newest credential. Repeating an older one is a change, because a password
    /// without a mechanism is compared with the newest.
    fn repeats_newest(&self, record: &MetadataRecord) -> bool {
        let MetadataRecord::UserScramCredentialRecord(new) = record else { return false };
        let newest = self.image.security.credentials(&new.name).last();
        newest.is_some_and(|newest| MetadataRecord::from(credential_record(&new.name, newest)) == *record)
    }

    /// Rejects deleting a credential of the last user, because the bootstrap passwords become valid again in a cluster
    /// without users. The deletion is rejected even if the user has a credential for another mechanism. Otherwise, an
    /// attempt to delete the user would remove one credential and then fail on the other.
    fn check_last_user(&self, record: &MetadataRecord) -> Result<(), ApiError> {
        let is_deletion = matches!(record, MetadataRecord::RemoveUserScramCredentialRecord(_));
        let has_one_user = self.image.security.users().nth(1).is_none();
        if is_deletion && has_one_user && self.config.security.uses_bootstrap_credentials {
            let message = "Deleting the last SCRAM user would make the bootstrap passwords (--secure or \
                           ottla.sasl.scram.bootstrap.credentials) valid again. Create another user first.";
            return Err(ApiError::new(ErrorCode::PolicyViolation, message));
        }
        Ok(())
    }

    fn check_deletion(&self, deletion: &ScramCredentialDeletion) -> Alteration {
        let name = deletion.name.clone();
        let mechanism = check_user(&deletion.name, deletion.mechanism)?;
        if self.image.security.credential(&name, mechanism).is_none() {
            let message = format!("The user {name} has no {mechanism} credential.");
            return Err(ApiError::new(ErrorCode::ResourceNotFound, message));
        }
        Ok(RemoveUserScramCredentialRecord { name, mechanism: mechanism.code(), ..Default::default() }.into())
    }
}

fn check_upsertion(upsertion: &ScramCredentialUpsertion) -> Alteration {
    let ScramCredentialUpsertion { name, salt, salted_password, .. } = upsertion;
    let mechanism = check_user(name, upsertion.mechanism)?;

    let Some(iterations) = u32::try_from(upsertion.iterations).ok().filter(|count| ITERATIONS.contains(count)) else {
        let is_low = i64::from(upsertion.iterations) < i64::from(*ITERATIONS.start());
        let message = if is_low { "Too few iterations" } else { "Too many iterations" };
        return Err(ApiError::new(ErrorCode::UnacceptableCredential, message));
    };

    let digest_bytes = mechanism.hash(&[]).len();
    if salted_password.len() != digest_bytes {
        let message = format!("The salted password must have {digest_bytes} bytes.");
        return Err(ApiError::new(ErrorCode::UnacceptableCredential, message));
    }
    if salt.len() > MAX_SALT_BYTES {
        let message = format!("The salt must have at most {MAX_SALT_BYTES} bytes.");
        return Err(ApiError::new(ErrorCode::UnacceptableCredential, message));
    }

    let credential = ScramCredential::from_salted_password(mechanism, salted_password, salt.clone(), iterations);
    Ok(credential_record(name, &credential).into())
}

fn check_user(name: &str, mechanism: i8) -> Result<ScramMechanism, ApiError> {
    if name.is_empty() {
        return Err(ApiError::new(ErrorCode::UnacceptableCredential, "Username must not be empty"));
    }
    let message = "Unknown SCRAM mechanism";
    ScramMechanism::from_code(mechanism).ok_or_else(|| ApiError::new(ErrorCode::UnsupportedSaslMechanism, message))
}
