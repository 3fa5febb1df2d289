//! Stores the state of a mirror in a hidden topic, and decides which process may write.
//!
//! Each record of the topic is the whole state, so only the last one counts. A process takes over by raising the
//! topic's generation. The brokers then hide all of the mirror's topics from the earlier process.

use std::sync::Arc;

use ottla_client_core::TopicPartition;
use ottla_collections::OrdMap;
use ottla_config::topic::restore::{MIRROR_GENERATION, RESTORE_ID};
use ottla_extension::hidden::Chunk;
use ottla_extension::mirror::MirrorId;
use ottla_extension::versioned::{self, Unreadable, Versioned};
use ottla_protocol::ErrorCode;
use ottla_protocol::ids::Offset;
use ottla_protocol::records::{BatchBuilder, Compression, MAX_DECOMPRESSED_BYTES, NewRecord, RecordIter, batches};

use crate::client::{Client, FetchLimits, only};
use crate::configs::new_topic;
use crate::environment::{Environment, Event};
use crate::error::{Error, Result};
use crate::metadata::{Configs, Metadata};
use crate::settings::Settings;
use crate::state::State;
use crate::status::Status;

/// The random low bits of a generation. Of two processes that take over at once, they choose one.
const RANDOM_BITS: u32 = 20;
/// The old records are deleted whenever there are this many.
const RECORDS_PER_TRIM: i64 = 100;
/// The version of the state's format. Raise it with every new field, also in [`Settings`], because an earlier release
/// would drop that field when it saves the state.
const VERSION: u32 = 2;

/// Reads the state topic of a mirror, without disturbing its process.
pub(crate) struct Reader<'a> {
    pub(crate) client: Client<'a>,
    name: &'a str,
    partition: TopicPartition,
}

/// The right to write to a mirror, until another process takes over.
pub(crate) struct Writer<'a> {
    /// Its client has this process's generation.
    pub(crate) reader: Reader<'a>,
    generation: i64,
    metadata: Arc<Metadata>,
    /// `None` after a write whose outcome is unknown. The leader would take the next one for its duplicate.
    end: Option<Offset>,
}

impl<'a> Reader<'a> {
    pub(crate) fn new(env: &'a dyn Environment, name: &'a str) -> Self {
        Self::with_id(env, MirrorId::new(name))
    }

    fn with_id(env: &'a dyn Environment, id: MirrorId<'a>) -> Self {
        Self { client: Client::hidden(env, id), name: id.name, partition: TopicPartition::new(id.state_topic(), 0) }
    }

    /// Creates the state topic, unless it exists, and waits for it.
    pub(crate) async fn create(&self, settings: &Settings) -> Result<()> {
        // A state that goes back in a crash would make the copy useless.
        let configs = [("flush.messages", "1"), ("segment.bytes", "8388608"), ("remote.storage.enable", "false")];
        let configs = Configs::from(configs.map(|(name, value)| (name.to_owned(), value.to_owned())));
        let topic = new_topic(self.name, settings, &self.topic(), 1, configs);

        let create = async || match self.client.side.own(self.client.admin.create_topic(topic.clone()).await) {
            Err(error) if error.code() != Some(ErrorCode::TopicAlreadyExists) => Err(error),
            Ok(_) | Err(_) => self.own_metadata().await.map(drop),
        };
        self.client.retry(create).await
    }

    /// Returns the generation of the process that may write. A broker that lags may return an earlier one.
    pub(crate) async fn generation(&self) -> Result<i64> {
        let configs = match only(self.client.describe_configs(vec![self.topic()]).await) {
            Err(error) if error.code() == Some(ErrorCode::UnknownTopicOrPartition) => Configs::new(),
            result => result?.overrides,
        };

        if configs.get(RESTORE_ID) != Some(&MirrorId::new(self.name).to_string()) {
            return Err(Error::NotFound(self.name.to_owned()));
        }
        Ok(configs.get(MIRROR_GENERATION).and_then(|generation| generation.parse().ok()).unwrap_or(0))
    }

    /// Returns the latest state.
    pub(crate) async fn state(&self) -> Result<State> {
        Ok(self.client.retry(async || self.read().await).await?.1)
    }

    /// Returns the end of the state topic, and the state there.
    pub(crate) async fn read(&self) -> Result<(Offset, State)> {
        self.generation().await?;
        let metadata = self.own_metadata().await?;
        let end = only(self.client.high_watermarks(&metadata, std::slice::from_ref(&self.partition)).await)?;
        Ok((end, self.state_before(&metadata, end).await?))
    }

    /// Returns the mirror's hidden topics. They include the state topic, so a broker that responds to a process has
    /// applied everything from before that process took over.
    pub(crate) async fn own_metadata(&self) -> Result<Arc<Metadata>> {
        let metadata = self.client.metadata().await?;
        if metadata.topic(&self.partition.topic).is_none() {
            return Err(self.client.side.error(ErrorCode::UnknownTopicOrPartition));
        }
        Ok(metadata)
    }

    /// Returns the hidden copies, without the state topic.
    pub(crate) async fn copies(&self) -> Result<Arc<Metadata>> {
        let mut metadata = self.own_metadata().await?;
        Arc::make_mut(&mut metadata).topics.retain(|topic| topic.name != self.partition.topic);
        Ok(metadata)
    }

    pub(crate) fn topic(&self) -> Arc<str> {
        Arc::clone(&self.partition.topic)
    }

    async fn state_before(&self, metadata: &Arc<Metadata>, end: Offset) -> Result<State> {
        if end == Offset::ZERO {
            return Ok(State::default());
        }

        let last = Offset::new(end.get() - 1);
        let fetched = self.client.fetch_at(metadata, &self.partition, last, FetchLimits::ONE_BATCH).await?;
        if fetched.records.is_empty() {
            return Err(self.client.side.error(ErrorCode::OffsetNotAvailable));
        }

        decode(self.name, &fetched.records)
    }
}

impl<'a> Writer<'a> {
    /// Returns a generation with which a process can fence the current one.
    pub(crate) async fn next_generation(reader: &Reader<'_>) -> Result<i64> {
        let current = reader.client.retry(async || reader.generation().await).await?;
        let random = reader.client.env.random() % (1 << RANDOM_BITS);
        Ok(((current >> RANDOM_BITS).saturating_add(1) << RANDOM_BITS) | i64::from(random))
    }

    /// Fences all earlier processes, and returns the state that they have left.
    pub(crate) async fn take_over(env: &'a dyn Environment, name: &'a str) -> Result<(Self, State)> {
        let generation = Self::next_generation(&Reader::new(env, name)).await?;
        Self::take_over_as(env, name, generation).await
    }

    /// Like [`Self::take_over`], for a caller that has to know its generation even if this fails.
    pub(crate) async fn take_over_as(
        env: &'a dyn Environment,
        name: &'a str,
        generation: i64,
    ) -> Result<(Self, State)> {
        let reader = Reader::with_id(env, MirrorId { name, generation: Some(generation) });

        let change = vec![(MIRROR_GENERATION.to_owned(), Some(generation.to_string()))];
        let changes = OrdMap::from([(reader.topic(), change)]);
        match reader.client.retry(async || only(reader.client.alter_configs(changes.clone()).await)).await {
            Err(error) if error.code() == Some(ErrorCode::InvalidConfig) => return Err(Error::Fenced),
            result => result?,
        }

        let mut writer = Self { reader, generation, metadata: Arc::default(), end: None };
        let load = async || {
            let Reader { client, partition, .. } = &writer.reader;
            let metadata = writer.reader.own_metadata().await?;
            let end = only(client.settled_ends(&metadata, std::slice::from_ref(partition)).await)?;
            Ok((end, writer.reader.state_before(&metadata, end).await?))
        };

        let (end, state) = writer.retry(load).await?;
        writer.end = Some(end);
        Ok((writer, state))
    }

    /// Returns the client that writes to the mirror's topics.
    pub(crate) const fn client(&self) -> &Client<'a> {
        &self.reader.client
    }

    pub(crate) const fn name(&self) -> &'a str {
        self.reader.name
    }

    /// Like [`Client::retry`], but fails at once if this process has been fenced.
    pub(crate) async fn retry<T>(&self, attempt: impl AsyncFn() -> Result<T>) -> Result<T> {
        let attempt = async || {
            let result = attempt().await;
            if result.is_err() && self.reader.generation().await.is_ok_and(|current| current > self.generation) {
                return Err(Error::Fenced);
            }
            result
        };
        self.client().retry(attempt).await
    }

    /// Stores the state. After an error, only a new takeover can write again.
    pub(crate) async fn save(&mut self, state: &mut State) -> Result<()> {
        let offset = self.end.take().ok_or(Error::Fenced)?;
        let env = self.client().env;
        state.saved_at = env.now().wall;

        let status = Status::of(self.name(), state, state.saved_at);
        let report = status.to_report();
        let partition = self.reader.partition.clone();
        let chunks = OrdMap::from([(partition.clone(), encode(state, offset))]);

        if only(self.client().append(&self.metadata, &chunks, Some(&report)).await).is_err() {
            let append = async || {
                let metadata = self.reader.own_metadata().await?;
                only(self.client().append(&metadata, &chunks, Some(&report)).await)?;
                Ok(metadata)
            };
            self.metadata = self.retry(append).await?;
        }
        self.end = Some(offset.next());

        if offset.get() % RECORDS_PER_TRIM == RECORDS_PER_TRIM - 1 {
            // A reader may just be fetching one of the last records. After a failure, the next trim deletes more.
            let start = Offset::new(offset.get() - RECORDS_PER_TRIM / 2);
            self.client().trim(&self.metadata, OrdMap::from([(partition, start)])).await;
        }

        env.notify(Event::Progress(&status));
        Ok(())
    }

    /// Lets a waiting process continue at once. If this fails, that process waits for the silence instead.
    pub(crate) async fn release(mut self, state: &mut State) {
        state.released_by = Some(self.generation);
        _ = self.save(state).await;
    }
}

fn encode(state: &State, offset: Offset) -> Chunk {
    let json =
        serde_json::to_vec(&Versioned { version: VERSION, content: state }).expect("all keys of a state are strings");
    let mut batch = BatchBuilder::new().base_offset(offset).compression(Compression::Lz4, None);
    batch.push(&NewRecord { timestamp: state.saved_at, key: None, value: Some(&json), headers: &[] });
    Chunk { offsets: offset..offset.next(), batches: batch.build() }
}

fn decode(name: &str, bytes: &[u8]) -> Result<State> {
    let json = first_value(bytes).ok_or(Unreadable::Damaged);
    json.and_then(|json| versioned::decode(&json, VERSION)).map_err(|error| match error {
        Unreadable::UnknownVersion(version) => Error::UnknownStateVersion { name: name.to_owned(), version },
        Unreadable::Damaged => Error::DamagedState(name.to_owned()),
    })
}

fn first_value(bytes: &[u8]) -> Option<Vec<u8>> {
    let batch = batches(bytes).next()?.ok()?;
    batch.check_crc().ok()?;

    let body = batch.decompressed(MAX_DECOMPRESSED_BYTES).ok()?;
    let record = RecordIter::new(batch.header(), &body).next()?.ok()?;
    record.value.map(<[u8]>::to_vec)
}
