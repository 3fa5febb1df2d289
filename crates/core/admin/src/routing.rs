//! Finds the brokers that serve a request: partition leaders, coordinators, the controller, or all of them.

use std::collections::BTreeSet;
use std::sync::Mutex;

use ottla_client_core::{CoordinatorType, Request, Target, TopicPartition, VersionedRequest, requests};
use ottla_protocol::ErrorCode;
use ottla_protocol::ids::NodeId;

use crate::admin::Admin;
use crate::description::TopicDescription;
use crate::error::{Error, Result};
use crate::operation::{
    ITEMS_PER_REQUEST, Operation, Results, complete, concurrently, is_transient, omitted, only, single,
};

impl Admin {
    /// Sends a request that has no typed call to the leaders of partitions. `build` receives all of a leader's items in
    /// their order, and `read` returns their results.
    pub async fn call_leaders<R: Request, K: Ord + Clone, V>(
        &self,
        items: impl IntoIterator<Item = K>,
        partition_of: fn(&K) -> &TopicPartition,
        build: impl Fn(&[K]) -> VersionedRequest,
        read: impl Fn(&[K], R::Response) -> Result<Results<K, V>>,
    ) -> Results<K, V> {
        let operation = self.operation("a request to a leader");
        let send = |target, items: Vec<K>| {
            let response = operation.call_versioned::<R>(target, build(&items));
            let read = &read;
            async move { read(&items, response.await?) }
        };
        operation.on_leaders(items, usize::MAX, partition_of, send).await
    }
}

impl Operation<'_> {
    /// Sends each item to the leader of its partition.
    pub(crate) async fn on_leaders<K: Ord + Clone, V, S: Future<Output = Result<Results<K, V>>>>(
        self,
        items: impl IntoIterator<Item = K>,
        per_request: usize,
        partition_of: fn(&K) -> &TopicPartition,
        send: impl Fn(Target, Vec<K>) -> S,
    ) -> Results<K, V> {
        let locate = |items: Vec<K>, failures| async move {
            if failures == 0
                && let Some(known) = &self.admin.known
            {
                let leader = |partition: &TopicPartition| {
                    leader_of(known.topic(&partition.topic).ok_or(ErrorCode::UnknownTopicOrPartition)?, partition)
                };
                return Ok(locate_each(items, &|item| leader(partition_of(item))));
            }

            let mut names = BTreeSet::new();
            names.extend(items.iter().map(|item| partition_of(item).topic.to_string()));
            let topics = self.topics(Target::Any, names.into_iter().collect()).await?;
            let leader = |partition: &TopicPartition| {
                let topic = topics.get(&*partition.topic).ok_or_else(omitted)?.as_ref().map_err(Error::clone)?;
                leader_of(topic, partition)
            };
            Ok(locate_each(items, &|item| leader(partition_of(item))))
        };

        let send = |target, items| {
            let response = send(target, items);
            async move {
                let mut results = response.await?;
                // The leader may not know a new partition yet, even though the broker that served the metadata does. So
                // replace UNKNOWN_TOPIC_OR_PARTITION, which is not retried, with a retriable error.
                for error in results.values_mut().filter_map(|result| result.as_mut().err()) {
                    if error.code() == Some(ErrorCode::UnknownTopicOrPartition) {
                        *error = ErrorCode::NotLeaderOrFollower.into();
                    }
                }
                Ok(results)
            }
        };
        self.route(items, per_request, locate, send).await
    }

    /// Sends each group id or transactional id to its coordinator.
    pub(crate) async fn on_coordinators<V, S: Future<Output = Result<Results<String, V>>>>(
        self,
        coordinator: CoordinatorType,
        keys: impl IntoIterator<Item = String>,
        per_request: usize,
        send: impl Fn(Target, Vec<String>) -> S,
    ) -> Results<String, V> {
        let locate = |mut keys: Vec<String>, failures| async move {
            let mut found = Results::new();
            if failures == 0 && coordinator == CoordinatorType::Group {
                let known = keys.iter().filter_map(|key| self.admin.coordinators.get_key_value(key));
                found.extend(known.map(|(key, broker)| (key.clone(), Ok(Target::Broker(*broker)))));
                keys.retain(|key| !found.contains_key(key));
            }

            for keys in keys.chunks(ITEMS_PER_REQUEST) {
                found.extend(self.find_coordinators(coordinator, keys.to_vec()).await?);

                // A broker that predates KIP-699 locates only the first key, so request the others one by one.
                let mut requests = Vec::new();
                for key in keys.iter().filter(|key| !found.contains_key(*key)) {
                    requests.push(self.find_coordinators(coordinator, vec![key.clone()]));
                }

                for response in concurrently(requests).await {
                    found.extend(response?);
                }
            }

            Ok(found)
        };
        self.route(keys, per_request, locate, send).await
    }

    /// Sends one request to the coordinator of a group id or transactional id.
    pub(crate) async fn on_coordinator<T, S: Future<Output = Result<T>>>(
        self,
        coordinator: CoordinatorType,
        key: &str,
        send: impl Fn(Target) -> S,
    ) -> Result<T> {
        let send = &send;
        self.retry(|_| async move {
            let mut found = self.find_coordinators(coordinator, vec![key.to_owned()]).await?;
            send(found.remove(key).ok_or_else(omitted)??).await
        })
        .await
    }

    /// Sends one request to the controller.
    pub(crate) async fn on_controller<T, S: Future<Output = Result<T>>>(self, send: impl Fn(Target) -> S) -> Result<T> {
        let send = &send;
        self.retry(|failures| async move { send(self.controller(failures).await?).await }).await
    }

    /// Like [`Self::change_each_once`], for a request with one change.
    pub(crate) async fn change_once<S: Future<Output = Result<()>>>(
        self,
        repeated: ErrorCode,
        send: impl Fn(Target) -> S,
    ) -> Result<()> {
        let send = &send;
        let send = |target, _| async move { Ok(single((), send(target).await)) };
        only(self.change_each_once(repeated, [()], send).await)
    }

    /// Like [`Self::items_on_controller`], for changes that cannot be made twice. `repeated` is the error that the
    /// controller returns if a change has already been made. That error counts as success if an earlier attempt timed
    /// out or lost its connection, because the controller may have executed that attempt.
    pub(crate) async fn change_each_once<K: Ord + Clone, S: Future<Output = Result<Results<K, ()>>>>(
        self,
        repeated: ErrorCode,
        items: impl IntoIterator<Item = K>,
        send: impl Fn(Target, Vec<K>) -> S,
    ) -> Results<K, ()> {
        let send = &send;
        let may_be_done = &Mutex::new(BTreeSet::new());
        let attempt = |target, items: Vec<K>| async move {
            let mut results = complete(items.clone(), send(target, items).await);

            let mut may_be_done = may_be_done.lock().expect("nothing panics under this lock");
            for (item, result) in &mut results {
                match result.as_ref().err().and_then(Error::code) {
                    Some(code) if code == repeated && may_be_done.contains(item) => *result = Ok(()),
                    Some(ErrorCode::NetworkException | ErrorCode::RequestTimedOut) => {
                        may_be_done.insert(item.clone());
                    }
                    _ => {}
                }
            }
            Ok(results)
        };
        self.items_on_controller(items, attempt).await
    }

    /// Sends requests for the items to the controller, in batches.
    pub(crate) async fn items_on_controller<K: Ord + Clone, V, S: Future<Output = Result<Results<K, V>>>>(
        self,
        items: impl IntoIterator<Item = K>,
        send: impl Fn(Target, Vec<K>) -> S,
    ) -> Results<K, V> {
        let locate = |items: Vec<K>, failures| async move {
            let controller = self.controller(failures).await?;
            Ok(locate_each(items, &|_| Ok(controller)))
        };
        self.route(items, ITEMS_PER_REQUEST, locate, send).await
    }

    /// Sends a request to every live broker. If a broker fails with a transient error, the request is sent to all
    /// brokers again, because the others may have taken over that broker's groups and transactions.
    pub(crate) async fn on_all_brokers<V, S: Future<Output = Result<V>>>(
        self,
        send: impl Fn(Target) -> S,
    ) -> Result<Results<NodeId, V>> {
        let mut brokers = self.retry(|_| self.cluster()).await?.brokers;
        let mut failures = 0;
        loop {
            let mut requests = Vec::new();
            for broker in &brokers {
                let id = broker.id;
                let response = send(Target::Broker(broker.id));
                requests.push(async move { (id, response.await) });
            }

            let mut results = Results::new();
            results.extend(concurrently(requests).await);
            let should_retry = results.values().any(|result| result.as_ref().is_err_and(is_transient));
            if !should_retry || !self.back_off(&mut failures).await {
                return Ok(results);
            }

            match self.cluster().await {
                Ok(cluster) => brokers = cluster.brokers,
                Err(Error::TimedOut { .. }) => return Ok(results),
                Err(error) if is_transient(&error) => {}
                Err(error) => return Err(error),
            }
        }
    }

    /// Returns where to send a request for the controller. Any broker of a KRaft cluster forwards it (KIP-590), so the
    /// first attempt needs no lookup. A broker of a ZooKeeper cluster responds with NOT_CONTROLLER instead, so retries
    /// look the controller up.
    async fn controller(self, failures: u32) -> Result<Target> {
        let controller = if failures == 0 { None } else { self.cluster().await?.controller };
        // With KRaft, the metadata names an arbitrary broker, which may be one that this client avoids.
        Ok(controller.filter(|broker| !self.admin.env.avoids(*broker)).map_or(Target::Any, Target::Broker))
    }

    /// Locates all keys, or only the first if the broker predates KIP-699.
    async fn find_coordinators(
        self,
        coordinator: CoordinatorType,
        keys: Vec<String>,
    ) -> Result<Results<String, Target>> {
        let first = keys.first().cloned().unwrap_or_default();
        let requested = keys.clone();
        let build = move |version| requests::find_coordinator(coordinator, keys.clone(), version);

        let response = self.call_with(Target::Any, i16::MAX, build).await?;
        let located = |code, message: Option<String>, node| {
            Error::check(code, message.as_deref()).map(|()| Target::Broker(NodeId::new(node)))
        };
        if response.coordinators.is_empty() {
            return Ok(single(first, located(response.error_code, response.error_message, response.node_id)));
        }

        let found = response.coordinators.into_iter();
        let found = found.map(|it| (it.key, located(it.error_code, it.error_message, it.node_id)));
        Ok(complete(requested, Ok(found.collect())))
    }
}

fn locate_each<K: Ord>(items: Vec<K>, locate: &dyn Fn(&K) -> Result<Target>) -> Results<K, Target> {
    let mut located = Results::new();
    for item in items {
        let target = locate(&item);
        located.insert(item, target);
    }
    located
}

fn leader_of(topic: &TopicDescription, partition: &TopicPartition) -> Result<Target> {
    let partition = topic.partition(partition.partition).ok_or(ErrorCode::UnknownTopicOrPartition)?;
    Ok(Target::Broker(partition.leader.ok_or(ErrorCode::LeaderNotAvailable)?))
}
