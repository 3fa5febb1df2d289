//! The JSON request/reply protocol between the web UI and its simulation, independent of the transport.

use serde::{Deserialize, Serialize};
use serde_json::{Value, json};

use crate::contract::{
    Code, Command, Filter, Frame, Id, LIMITS, Level, MessageFilter, Rec, RequestError, Run, Seq, StopReason, present,
};
use crate::{ENGINE, Move, Player, scenarios};

const REQUEST_BYTES_MAX: usize = 1 << 20;
const EVENTS_MAX: usize = 2_000;
const CELLS_MAX: usize = 200;

/// A request, without the `id` that its reply repeats as `re`.
#[derive(Deserialize)]
#[cfg_attr(test, derive(schemars::JsonSchema))]
#[serde(tag = "op", rename_all = "snake_case")]
pub(crate) enum Request {
    /// Lists the scenarios in menu order. Does not require `init`.
    Catalogue,
    /// Starts a run at time 0, with topics created and groups stable. Each of `run.commands` executes at its time.
    Init { run: Box<Run> },
    /// Moves forward or backward. A long forward move returns early as `busy`; repeat the request to continue.
    Go(Move),
    /// Executes a command at the current time, and discards all later events and commands.
    Command { cmd: Box<Command> },
    /// Sets which events later frames include in `recent` and `tracked`. Omitted fields keep their current values.
    Watch {
        list: Option<Vec<Filter>>,
        #[serde(default, deserialize_with = "present")]
        #[cfg_attr(test, schemars(extend("x-null-differs" = true)))]
        rec: Option<Option<Rec>>,
    },
    /// Returns an event and its chain of main causes, back to a root cause.
    Why { seq: Seq },
    /// Returns the latest matching events (at most 2,000), oldest first.
    Events {
        list: Vec<Filter>,
        limit: usize,
        /// Restricts the reply to the events with a lower sequence number.
        before: Option<Seq>,
    },
    /// Returns the latest matching messages (at most 24) that were sent at or before `t_us`, newest first, and the
    /// decoded fields of the newest one.
    Messages { filter: MessageFilter, t_us: u64, limit: usize },
    /// Returns the records and markers that a replica has at the current position, from offset `from` on (at most 200).
    Records { replica: Id, from: i64, limit: usize },
}

#[derive(Serialize)]
struct Reply<'a> {
    re: Option<u64>,
    ok: bool,
    #[serde(flatten)]
    fields: Value,
    #[serde(skip_serializing_if = "Option::is_none")]
    frame: Option<Frame<'a>>,
}

/// The result of a request. The first element holds the reply's fields. The second element is set if the reply includes
/// a frame: it holds the player's position before the request, and the reason why the player stopped.
type Outcome = (Value, Option<(Seq, StopReason)>);

/// One UI session. It owns at most one simulation at a time.
pub struct Session {
    player: Option<Player>,
    list: Vec<Filter>,
    rec: Option<Rec>,
}

impl Default for Session {
    fn default() -> Self {
        let list = vec![Filter { level: Some(Level::Info), ..Filter::default() }];
        Self { player: None, list, rec: None }
    }
}

impl Session {
    /// Handles one request and returns the reply. An invalid request gets an error message and changes nothing.
    pub fn handle(&mut self, request: &str) -> String {
        let json = parse_json(request);
        let re = json.as_ref().ok().and_then(|json| json["id"].as_u64());

        let request = json.and_then(|json| serde_json::from_value(json).map_err(|error| parse_error(&error)));
        let reply = match request.and_then(|request| self.serve(request)) {
            Ok((fields, moved)) => {
                let frame = self
                    .player
                    .as_ref()
                    .zip(moved)
                    .map(|(it, (before, stopped))| it.frame(before, stopped, &self.list, self.rec));
                Reply { re, ok: true, fields, frame }
            }
            Err(error) => Reply { re, ok: false, fields: json!({ "err": error }), frame: None },
        };
        serde_json::to_string(&reply).expect("replies serialize to JSON")
    }

    fn serve(&mut self, request: Request) -> Result<Outcome, RequestError> {
        let before = self.player.as_ref().map_or(0, Player::seq);
        let player =
            self.player.as_mut().ok_or_else(|| Code::NoSimulation.error("No simulation is running. Send init first."));
        Ok(match request {
            Request::Catalogue => (catalogue(), None),
            Request::Init { run } => {
                let player = Player::new(*run)?;
                let fields = json!({ "engine": ENGINE, "limits": LIMITS, "spec": player.spec() });
                self.player = Some(player);
                self.rec = None;
                (fields, Some((0, StopReason::Time)))
            }
            Request::Go(to) => {
                Filter::check(&to.stop)?;
                (json!({}), Some((before, player?.move_to(&to))))
            }
            Request::Command { cmd } => {
                let player = player?;
                player.command(*cmd)?;
                (json!({ "run": player.saved() }), Some((before, StopReason::Time)))
            }
            Request::Watch { list, rec } => {
                player?;
                if let Some(list) = list {
                    Filter::check(&list)?;
                    self.list = list;
                }

                self.rec = rec.unwrap_or(self.rec);
                (json!({}), Some((before, StopReason::Time)))
            }
            Request::Why { seq } => (json!({ "chain": player?.cause_chain(seq) }), None),
            Request::Events { list, limit, before } => {
                Filter::check(&list)?;
                let events = player?.events_before(before.unwrap_or(Seq::MAX), &list);
                let mut events: Vec<_> = events.rev().take(limit.min(EVENTS_MAX)).collect();
                events.reverse();
                (json!({ "events": events }), None)
            }
            Request::Messages { filter, t_us, limit } => {
                let (messages, fields) = player?.messages(&filter, t_us, limit)?;
                (json!({ "messages": messages, "fields": fields }), None)
            }
            Request::Records { replica, from, limit } => {
                let cells = player?.log(&replica)?.into_iter().skip_while(|cell| cell.offset < from);
                (json!({ "cells": Vec::from_iter(cells.take(limit.min(CELLS_MAX))) }), None)
            }
        })
    }
}

fn parse_json(request: &str) -> Result<Value, RequestError> {
    if request.len() > REQUEST_BYTES_MAX {
        return Err(Code::Limit.error("The request is larger than 1 MiB."));
    }
    serde_json::from_str(request).map_err(|error| parse_error(&error))
}

fn parse_error(error: &serde_json::Error) -> RequestError {
    Code::BadRequest.error(format!("The request is malformed: {:.200}.", error.to_string()))
}

fn catalogue() -> Value {
    let scenarios = scenarios::all().map(|(slug, spec)| {
        let variants: Value = spec.variants.iter().map(|it| json!({ "id": it.id, "name": it.name })).collect();
        json!({ "slug": slug, "name": spec.name, "summary": spec.summary, "variants": variants })
    });
    json!({ "engine": ENGINE, "limits": LIMITS, "scenarios": scenarios.collect::<Value>() })
}
