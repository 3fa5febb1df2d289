//! Observes the [runs](crate::coordinators::group::restarts) of consumers, and reports their restarts.
//!
//! A run begins when a new member first looks up offsets, which shows that it has partitions. It ends when the
//! connection on which the member joined is closed, or joins anew. So it does not matter which group protocol the member
//! uses, whether it is static, or whether it leaves before it exits.

use alloc::string::String;
use alloc::sync::Arc;
use alloc::vec::Vec;
use core::net::IpAddr;

use ottla_collections::{OrdMap, OrdSet};
use ottla_extension::tags::{BRIEF_RESPONSE_TAG, IDLE_TAG, RESTARTS_TAG};
use ottla_protocol::messages::OffsetFetchResponse;
use ottla_protocol::messages::offset_fetch_request::OffsetFetchRequestGroup;
use ottla_protocol::messages::offset_fetch_response::{OffsetFetchResponseGroup, OffsetFetchResponseTopics};

use super::poll_timeouts::truncated;
use super::reads::Visibility;
use super::{GroupCoordinator, Groups};
use crate::context::Context;
use crate::coordinators::group::modern::hash_bytes;
use crate::coordinators::group::offsets::TopicNames;
use crate::coordinators::group::restarts::Run;
use crate::interface::input::{ConnectionId, Request};
use crate::metadata::Viewer;
use crate::primitives::time::Mono;

/// The members that have joined on the open connections. It has at most one entry per connection.
#[derive(Debug, Default)]
pub(super) struct Runs {
    by_connection: OrdMap<ConnectionId, Member>,
    /// Finds the member of a client that looks up its offsets on another connection, as franz-go does.
    by_client: OrdSet<(ClientKey, ConnectionId)>,
}

/// A hash of a group id, an address and a client id.
#[derive(Debug, Clone, Copy, PartialEq, Eq, PartialOrd, Ord)]
struct ClientKey(u64);

#[derive(Debug)]
struct Member {
    group: Arc<str>,
    key: ClientKey,
    client_id: String,
    host: IpAddr,
    /// The time of its first lookup.
    began_at: Option<Mono>,
    topics: TopicNames,
}

impl ClientKey {
    fn of(group_id: &str, request: &Request) -> Self {
        let address = match request.origin.address {
            IpAddr::V4(address) => address.to_ipv6_mapped(),
            IpAddr::V6(address) => address,
        };
        let client_id = request.client_id.as_deref().unwrap_or_default();
        Self(hash_bytes(group_id.bytes().chain(address.octets()).chain(client_id.bytes())))
    }
}

impl Runs {
    /// Notes one group of an OffsetFetch request. The lookups of tools, which have not joined, are ignored.
    pub(super) fn on_lookup(&mut self, request: &Request, requested: &OffsetFetchRequestGroup, cx: &Context<'_>) {
        let Some(member) = self.sender(&requested.group_id, request) else { return };

        let mut names = Vec::new();
        for topic in requested.topics.iter().flatten() {
            names.push(cx.image.topics.by_id(topic.topic_id).map_or(topic.name.as_str(), |known| &known.name));
        }

        if !names.is_empty() {
            member.began_at.get_or_insert(cx.now.mono);
            member.topics = TopicNames::new(member.topics.iter().chain(names));
        }
    }

    /// Returns the member that has joined on the request's connection, or else the latest one of the same client.
    fn sender(&mut self, group_id: &str, request: &Request) -> Option<&mut Member> {
        let key = ClientKey::of(group_id, request);
        let mut connection = request.origin.connection;
        if !self.by_client.contains(&(key, connection)) {
            connection = self.by_client.range((key, ConnectionId(0))..=(key, ConnectionId(u64::MAX))).next_back()?.1;
        }
        self.by_connection.get_mut(&connection)
    }

    /// Forgets the member of a connection. Returns its group and its run, if it has begun one.
    fn end(&mut self, connection: ConnectionId, now: Mono) -> Option<(Arc<str>, Run)> {
        let Member { group, key, client_id, host, began_at, topics } = self.by_connection.remove(&connection)?;
        self.by_client.remove(&(key, connection));
        Some((group, Run { began_at: began_at?, ended_at: now, topics, client_id, host }))
    }
}

impl Groups<'_> {
    /// Ends the run of the connection's previous member, and awaits that of the one that joins with `request`.
    pub(super) fn expect_run(&mut self, group_id: &str, request: &Request, now: Mono) {
        let connection = request.origin.connection;
        if let Some((id, run)) = self.shared.runs.end(connection, now)
            && *id == *group_id
        {
            self.add_run(&id, run);
        }

        let key = ClientKey::of(group_id, request);
        let member = Member {
            group: group_id.into(),
            key,
            client_id: truncated(request.client_id.as_deref().unwrap_or_default()),
            host: request.origin.address,
            began_at: None,
            topics: TopicNames::default(),
        };
        self.shared.runs.by_connection.insert(connection, member);
        self.shared.runs.by_client.insert((key, connection));
    }

    fn add_run(&mut self, id: &Arc<str>, run: Run) {
        if let Some(group) = self.state.groups.get_mut(id) {
            group.history.add_run(run);
            self.reschedule(id);
        }
    }
}

impl GroupCoordinator {
    /// Ends the run of the member that has joined on a closed connection.
    pub(crate) fn end_run(&mut self, connection: ConnectionId, cx: &mut Context<'_>) {
        let Some((id, run)) = self.shared.runs.end(connection, cx.now.mono) else { return };

        // Ignore the error: the group has moved, and its history does not follow it.
        let _ = self.execute(&id, cx, |groups, _| {
            groups.add_run(&id, run);
            Ok(())
        });
    }

    /// Adds the restarts and the idle times of its groups to a brief response.
    pub(super) fn report_activity(&self, response: &mut OffsetFetchResponse, cx: &Context<'_>) {
        BRIEF_RESPONSE_TAG.mark(&mut response.unknown_tagged_fields);
        for group in response.groups.iter_mut().filter(|group| group.error_code == 0) {
            self.add_restarts(group, cx);
            self.add_idle_times(group, cx);
        }
    }

    fn add_idle_times(&self, response: &mut OffsetFetchResponseGroup, cx: &Context<'_>) {
        let Ok(Some(group)) = self.group(&response.group_id, Visibility::Latest, cx) else { return };

        let idle_ms_in = group.idle_ms(cx);
        for entry in &mut response.topics {
            let name = cx.image.topics.by_id(entry.topic_id).map_or(entry.name.as_str(), |topic| &topic.name);
            if let idle_ms @ 1.. = idle_ms_in(name) {
                IDLE_TAG.write(&idle_ms, &mut entry.unknown_tagged_fields);
            }
        }
    }

    /// The restarts go into the entries of their topics, so that the ACLs of those apply.
    fn add_restarts(&self, response: &mut OffsetFetchResponseGroup, cx: &Context<'_>) {
        let Ok(Some(group)) = self.group(&response.group_id, Visibility::Latest, cx) else { return };
        let Some((restarts, names)) = group.history.restarts(cx.now.mono) else { return };

        for name in names.iter().filter(|name| Viewer::Client.sees(cx.image, name)) {
            let Some(topic) = cx.image.topics.by_name(name) else { continue };
            let listed = response.topics.iter_mut().find(|entry| entry.name == name || entry.topic_id == topic.id);
            if let Some(entry) = listed {
                RESTARTS_TAG.write(&restarts, &mut entry.unknown_tagged_fields);
            } else {
                let mut entry =
                    OffsetFetchResponseTopics { name: name.into(), topic_id: topic.id, ..Default::default() };
                RESTARTS_TAG.write(&restarts, &mut entry.unknown_tagged_fields);
                response.topics.push(entry);
            }
        }
    }
}
