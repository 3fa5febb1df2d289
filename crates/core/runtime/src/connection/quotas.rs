//! Measures requests and connections against the cluster's quotas.
//!
//! A request that exceeds a quota is still served. Its response carries the throttle time, and its connection is
//! *muted* for that long: the node neither reads nor submits its requests (KIP-219).

use std::net::IpAddr;
use std::sync::Arc;
use std::sync::atomic::{AtomicBool, AtomicU64, Ordering};
use std::time::Duration;

use ottla_access::quota::{Limit, QuotaKey, Quotas, Throttler, TokenBucket};
use ottla_engine::Mono;
use ottla_engine::api::{
    ByteQuota, ListenerType, byte_quota, consumed_bytes, is_inter_broker_request, is_inter_node_denial,
};
use ottla_engine::effect::Response;
use ottla_engine::input::Request;
use ottla_protocol::messages::RequestBody;
use parking_lot::Mutex;

/// As in Kafka, the request and connection rate quotas delay a client by at most this long at a time.
const MAX_SHORT_DELAY_MS: u32 = 1000;

/// The quotas of a node, and the usage of its clients.
#[derive(Debug)]
pub struct QuotaManager {
    /// The version of the current quotas, or 0 if there are none. If there are no quotas, checking a request takes just
    /// one atomic load of this field.
    generation: AtomicU64,
    quotas: Mutex<(u64, Arc<Quotas>)>,
    throttler: Mutex<Throttler>,
    /// The number of requests that completed while their connection was muted.
    pub throttled_requests: AtomicU64,
    /// The sum of the throttle times of those requests.
    pub throttle_time_ms: AtomicU64,
    /// The number of connections that a connection rate quota has delayed or closed.
    pub throttled_connections: AtomicU64,
}

/// The quota state of one connection.
#[derive(Debug, Default)]
pub struct Throttle {
    /// The limits of the most recent request.
    limits: Mutex<Option<Arc<ClientLimits>>>,
    /// When the connection is unmuted, in microseconds since startup, or 0 if it has not been muted under the current
    /// quotas.
    muted_until: AtomicU64,
    is_timed: AtomicBool,
    /// The busy time that has not been charged yet.
    busy_micros: AtomicU64,
}

#[derive(Debug)]
struct ClientLimits {
    generation: u64,
    client_id: String,
    produce: Option<Limit>,
    fetch: Option<Limit>,
    request: Option<Limit>,
}

/// Charges one request to its client's quotas.
#[derive(Debug)]
pub struct Meter {
    manager: Arc<QuotaManager>,
    limits: Arc<ClientLimits>,
    is_inter_broker: bool,
}

impl QuotaManager {
    pub(super) fn new(burst_seconds: u32) -> Arc<Self> {
        Arc::new(Self {
            generation: AtomicU64::new(0),
            quotas: Mutex::default(),
            throttler: Mutex::new(Throttler::new(burst_seconds.into())),
            throttled_requests: AtomicU64::new(0),
            throttle_time_ms: AtomicU64::new(0),
            throttled_connections: AtomicU64::new(0),
        })
    }

    /// Replaces the quotas. The caller must then [reset](Throttle::reset) every connection.
    pub fn set_quotas(&self, quotas: Arc<Quotas>) {
        let mut current = self.quotas.lock();
        *current = (current.0 + 1, quotas);
        self.generation.store(if current.1.is_empty() { 0 } else { current.0 }, Ordering::Release);
    }

    /// Charges a new connection to its address.
    ///
    /// # Errors
    /// The quota is exceeded. The caller must wait for this long, and then close the connection.
    pub fn admit_connection(&self, address: IpAddr, now: Mono) -> Result<(), Duration> {
        let Some(limit) = self.quotas.lock().1.for_ip(address) else { return Ok(()) };
        match self.charge(&limit, 1.0, now) {
            0 => Ok(()),
            delay_ms => {
                // Refund the charge for a rejected connection, so that a retrying client eventually succeeds.
                self.record(&limit, -1.0, now);
                self.throttled_connections.fetch_add(1, Ordering::Relaxed);
                Err(Duration::from_millis(delay_ms.min(MAX_SHORT_DELAY_MS).into()))
            }
        }
    }

    /// Charges a producer's request, or limits the size of a consumer's response. Returns `None` if no quota can apply.
    pub(super) fn begin(
        self: &Arc<Self>,
        listener_type: ListenerType,
        throttle: &Throttle,
        request: &mut Request,
        size_bytes: usize,
        clock: impl FnOnce() -> Mono,
    ) -> Option<Meter> {
        let generation = self.generation.load(Ordering::Acquire);
        // ApiVersions is exempt. It precedes authentication, so it would otherwise count against a quota that all new
        // connections share.
        if generation == 0
            || listener_type == ListenerType::Controller
            || matches!(request.body, RequestBody::ApiVersions(_))
        {
            return None;
        }

        let is_inter_broker = is_inter_broker_request(request);
        let now = clock();
        let limits = self.limits(throttle, request, generation);
        match (byte_quota(&mut request.body), &limits.produce, &limits.fetch) {
            (Some(ByteQuota::Producer), Some(limit), _) => {
                throttle.mute(now, self.charge(limit, size_bytes as f64, now))
            }
            (Some(ByteQuota::Consumer { max_bytes }), _, Some(limit)) if !is_inter_broker => {
                // Cap the response size so that the resulting throttle time is about a second at most. The consumer
                // still makes progress, because a fetch returns its first batch even if it exceeds the limit.
                #[expect(clippy::cast_possible_truncation, reason = "the cast saturates, as intended")]
                let affordable_bytes = (self.record(limit, 0.0, now) + limit.rate) as i32;
                *max_bytes = affordable_bytes.max(1).min(*max_bytes);
            }
            _ => {}
        }

        Some(Meter { manager: Arc::clone(self), limits, is_inter_broker })
    }

    fn limits(&self, throttle: &Throttle, request: &Request, generation: u64) -> Arc<ClientLimits> {
        let client_id = request.client_id.as_deref().unwrap_or_default();
        let mut cached = throttle.limits.lock();
        if let Some(limits) = cached.as_ref().filter(|it| it.generation == generation && it.client_id == client_id) {
            return Arc::clone(limits);
        }

        let (generation, quotas) = self.quotas.lock().clone();
        let limit = |key| quotas.for_client(key, request.origin.principal.name(), client_id);
        let limits = ClientLimits {
            generation,
            client_id: client_id.to_owned(),
            produce: limit(QuotaKey::ProducerByteRate),
            fetch: limit(QuotaKey::ConsumerByteRate),
            request: limit(QuotaKey::RequestPercentage),
        };

        throttle.is_timed.store(limits.request.is_some(), Ordering::Relaxed);
        Arc::clone(cached.insert(Arc::new(limits)))
    }

    /// Records usage, and returns the resulting delay in ms.
    fn charge(&self, limit: &Limit, amount: f64, now: Mono) -> u32 {
        TokenBucket::delay_ms(self.record(limit, amount, now), limit.rate)
    }

    fn record(&self, limit: &Limit, amount: f64, now: Mono) -> f64 {
        self.throttler.lock().record(limit, amount, now.as_micros())
    }
}

impl Meter {
    /// Charges the response, mutes the connection if needed, and sets the response's throttle time. Returns that time
    /// in ms, even if there is no response to carry it.
    pub fn finish(self, throttle: &Throttle, response: &mut Response, now: Mono) -> u64 {
        let Self { manager, limits, is_inter_broker } = self;
        if is_inter_broker && !matches!(response, Response::Body(body) if is_inter_node_denial(body)) {
            throttle.busy_micros.store(0, Ordering::Relaxed);
            return 0;
        }

        let mut delay_ms = limits.request.as_ref().map_or(0, |limit| {
            let percent_seconds = throttle.busy_micros.swap(0, Ordering::Relaxed) as f64 / 1e4;
            manager.charge(limit, percent_seconds, now).min(MAX_SHORT_DELAY_MS)
        });

        if let Response::Body(body) = response {
            // Keep any throttle time that the controller has already set for the controller mutation quota.
            delay_ms = delay_ms.max(body.throttle_time_ms());

            if let Some(limit) = &limits.fetch
                && let Some(size_bytes) = consumed_bytes(body)
            {
                delay_ms = delay_ms.max(manager.charge(limit, size_bytes as f64, now));
            }
        }

        throttle.mute(now, delay_ms);
        let remaining_ms = throttle.muted_until.load(Ordering::Relaxed).saturating_sub(now.as_micros()).div_ceil(1000);
        if remaining_ms > 0 {
            manager.throttled_requests.fetch_add(1, Ordering::Relaxed);
            manager.throttle_time_ms.fetch_add(remaining_ms, Ordering::Relaxed);
            if let Response::Body(body) = response {
                body.set_throttle_time_ms(u32::try_from(remaining_ms).unwrap_or(u32::MAX));
            }
        }

        remaining_ms
    }
}

impl Throttle {
    /// Returns when the connection is unmuted, or `None` if it is not muted. The clock is rarely read.
    pub fn muted_until(&self, clock: impl FnOnce() -> Mono) -> Option<Mono> {
        let until = self.muted_until.load(Ordering::Relaxed);
        (until != 0 && until > clock().as_micros()).then(|| Mono::from_micros(until))
    }

    /// Forgets everything that was derived from the previous quotas. Returns whether the connection may have been
    /// muted, in which case the driver must look at it again.
    pub fn reset(&self) -> bool {
        self.is_timed.store(false, Ordering::Relaxed);
        self.muted_until.swap(0, Ordering::Relaxed) != 0
    }

    /// Returns whether a request quota applies, so that the driver must report the connection's busy time.
    pub fn is_timed(&self) -> bool {
        self.is_timed.load(Ordering::Relaxed)
    }

    /// Records time that a network thread spent on this connection.
    pub fn add_busy_time(&self, time: Duration) {
        self.busy_micros.fetch_add(u64::try_from(time.as_micros()).unwrap_or_default(), Ordering::Relaxed);
    }

    /// Mutes the connection for at least `delay_ms` from `now`.
    pub fn mute(&self, now: Mono, delay_ms: u32) {
        if delay_ms > 0 {
            self.muted_until.fetch_max(now.plus_ms(delay_ms.into()).as_micros(), Ordering::Relaxed);
        }
    }
}
