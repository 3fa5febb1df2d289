//! Fuzzes the schema registry with sequences that mix HTTP requests and `_schemas` records from other writers.
//!
//! Input: one step per line. A step is `METHOD TARGET [BODY]` for a request, or `LOG KEY [VALUE]` for a record.

use ottla_registry::{Change, HttpRequest, Request, State};

const MAX_STEPS: usize = 32;

/// # Panics
/// If a rejected request writes a record, the registry cannot decode its own record, or an immediate response differs
/// from the response of `Request::handle`.
pub fn run(input: &[u8]) {
    let mut state = State::default();
    for line in input.split(|byte| *byte == b'\n').take(MAX_STEPS) {
        let mut parts = line.splitn(3, |byte| *byte == b' ');
        let verb = parts.next().unwrap_or_default();
        let target = parts.next().unwrap_or_default();
        let body = parts.next();
        if verb == b"LOG" {
            if let Ok(change) = Change::decode(target, body, 0) {
                state.apply(change);
            }
        } else if let (Ok(method), Ok(target)) = (str::from_utf8(verb), str::from_utf8(target)) {
            let (path, query) = target.split_once('?').unwrap_or((target, ""));
            let body = body.unwrap_or_default();
            serve(&mut state, &HttpRequest { method, path, query, content_type: None, accept: None, body });
        }
    }
}

fn serve(state: &mut State, http: &HttpRequest<'_>) {
    let Ok(request) = Request::parse(http) else { return };
    let decision = request.handle(state);
    if let Some(immediate) = request.respond_immediately(state) {
        assert_eq!((immediate.status, &immediate.body), (decision.response.status, &decision.response.body));
        assert!(decision.records.is_empty());
    }
    assert!(decision.response.status < 300 || decision.records.is_empty());
    for record in decision.records {
        state.apply(Change::decode(&record.key, record.value.as_deref(), 0).expect("the registry wrote this record"));
    }
}
