//! Passes a connection's frames to its SASL state machine, and applies the result.

use std::sync::Arc;
use std::sync::atomic::Ordering;

use ottla_access::Principal;
use ottla_engine::input::Origin;
use ottla_sasl::Mechanism;

use super::Connection;
use super::wait::sleep_until;
use crate::frame::Frame;
use crate::net::authentication::{self, Authentication};
use crate::net::close_reason::CloseReason;

impl Connection {
    /// Makes the client authenticate with SASL before its requests are served.
    pub(in crate::net) fn require_authentication(&mut self, authentication: Authentication) {
        self.reader.set_max_frame(self.net.limits.max_unauthenticated_frame_bytes);
        self.authentication = Some(Box::new(authentication));
    }

    pub(in crate::net) fn set_principal(&mut self, principal: Principal) {
        self.origin = Arc::new(Origin { principal, ..Origin::clone(&self.origin) });
    }

    pub(super) fn is_for_authentication(&self, frame: &Frame) -> bool {
        self.authentication.as_ref().is_some_and(|authentication| authentication.intercepts(frame, &self.net))
    }

    pub(super) fn check_authentication_deadline(&self) -> Result<(), CloseReason> {
        match &self.authentication {
            Some(it) if self.draining.is_none() && it.deadline().is_some_and(|at| self.net.clock.mono() >= at) => {
                Err(CloseReason::Unauthenticated(it.audit(&self.net, "SASL authentication timed out".into())))
            }
            _ => Ok(()),
        }
    }

    /// Passes a frame to the SASL state machine, and queues its response.
    pub(super) async fn authenticate(&mut self, frame: Frame) -> Result<(), CloseReason> {
        let Some(authentication) = &mut self.authentication else { return Ok(()) };
        let (net, deadline) = (&self.net, authentication.deadline());
        let deleted_users = net.deleted_users.load(Ordering::SeqCst);
        let authentication::Outcome { response, authenticated, failure } = tokio::select! {
            outcome = authentication.handle(frame.bytes, net) => outcome,
            () = sleep_until(net, deadline), if deadline.is_some() => return Ok(()),
        };
        response.map(|response| self.writer.push(response)).transpose()?;
        if let Some(reason) = failure {
            self.drain(CloseReason::Unauthenticated(reason));
        }
        if let Some((mechanism, principal)) = authenticated {
            if mechanism != Mechanism::OAuthBearer {
                self.registration.peer.password_login.get_or_init(|| principal.clone());
                // Close the connection if any user was deleted during the password check, because it may have been this
                // user. If it was a different user, the client just reconnects.
                if self.net.deleted_users.load(Ordering::SeqCst) != deleted_users {
                    self.registration.peer.finish();
                }
            }
            self.reader.set_max_frame(self.net.limits.max_frame_bytes);
            self.set_principal(principal);
        }
        Ok(())
    }
}
