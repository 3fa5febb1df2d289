//! Sends the requests of an import to its source, which may limit their rate and also serves applications.

use std::time::Duration;

use bytes::Bytes;
use hyper::{Method, StatusCode};
use tokio::time::{Instant, sleep, sleep_until};

use super::http::HttpClient;
use super::{Error, ErrorKind, Result, response};
use crate::http::Response;

/// The time between paced requests. That is a third of the 75 per second that Confluent Cloud allows all clients.
const PACE: Duration = Duration::from_millis(40);
const MAX_RETRIES: u32 = 7;
/// Doubles with each retry, so all of them wait for 13 s unless the registry asks for more.
const FIRST_BACKOFF: Duration = Duration::from_millis(100);
const MAX_RETRY_AFTER: Duration = Duration::from_secs(60);
const FAILURE: &str = "cannot read the source's schema registry";

/// Repeats and paces requests. They are not paced at first, because a promotion makes its applications wait for them.
#[derive(Debug, Default)]
pub(super) struct Pacer {
    /// Set once the requests are paced.
    next_request_at: Option<Instant>,
}

impl Pacer {
    /// Paces all further requests.
    pub(super) fn slow_down(&mut self) {
        self.next_request_at.get_or_insert_with(Instant::now);
    }

    /// Sends a GET request, until its status is not a transient error.
    pub(super) async fn get(&mut self, client: &mut HttpClient, path: &str) -> Result<Response> {
        let mut retries = 0;
        loop {
            self.await_turn().await;
            let response = client.send(&Method::GET, path, &Bytes::new()).await?;
            if !is_transient(response.status) {
                return Ok(response);
            }

            if retries == MAX_RETRIES {
                // A proxy's error page must not look like a route that the registry lacks.
                return Err(Error { kind: ErrorKind::Other, ..response::rejection(&response) });
            }
            if response.status == StatusCode::TOO_MANY_REQUESTS {
                self.slow_down();
            }

            let requested = response.retry_after.unwrap_or_default().min(MAX_RETRY_AFTER);
            sleep(requested.max(FIRST_BACKOFF * (1 << retries))).await;
            retries += 1;
        }
    }

    async fn await_turn(&mut self) {
        if let Some(next_request_at) = &mut self.next_request_at {
            sleep_until(*next_request_at).await;
            *next_request_at = Instant::now() + PACE;
        }
    }
}

/// Says which of an import's two registries has failed.
pub(super) fn name(error: Error, client: &HttpClient) -> Error {
    error.context(format!("{FAILURE} at {}", client.url()))
}

impl Error {
    /// Returns whether the source of an import has failed, rather than its destination.
    #[must_use]
    pub fn is_of_source(&self) -> bool {
        self.message.starts_with(FAILURE)
    }
}

/// Returns whether Confluent's own client repeats a request with this status.
const fn is_transient(status: StatusCode) -> bool {
    matches!(status.as_u16(), 408 | 429 | 500 | 502..=504)
}
