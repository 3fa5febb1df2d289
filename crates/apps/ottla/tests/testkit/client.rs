//! A minimal Kafka client for the tests, over a blocking socket.

use std::io::{self, Read, Write};
use std::net::{Shutdown, SocketAddr, TcpStream};
use std::ops::RangeInclusive;
use std::sync::LazyLock;
use std::time::UNIX_EPOCH;

use bytes::Bytes;
use ottla_engine::api::ListenerType;
use ottla_protocol::frame::{RequestHeader, decode_response, encode_request};
use ottla_protocol::ids::Timestamp;
use ottla_protocol::messages::create_topics_request::{CreatableTopic, CreatableTopicConfig};
use ottla_protocol::messages::fetch_request::{FetchPartition, FetchTopic};
use ottla_protocol::messages::produce_request::{PartitionProduceData, TopicProduceData};
use ottla_protocol::messages::{
    ApiKey, CreateTopicsRequest, FetchRequest, MetadataRequest, MetadataResponse, ProduceRequest, RequestBody,
    ResponseBody,
};
use ottla_protocol::records::{BatchBuilder, BatchView, NewRecord, Records, batches};

use super::{TEST_TIMEOUT, call};

/// One connection to a node.
pub(crate) struct Client<S = TcpStream> {
    pub(crate) stream: S,
    correlation_id: i32,
}

/// The highest Produce version that identifies topics by name.
pub(crate) const PRODUCE_VERSION: i16 = 12;
pub(crate) const FETCH_VERSION: i16 = 12;

impl Client {
    pub(crate) fn connect(address: SocketAddr) -> Self {
        Self::try_connect(address).unwrap()
    }

    pub(crate) fn try_connect(address: SocketAddr) -> io::Result<Self> {
        let stream = TcpStream::connect(address)?;
        stream.set_nodelay(true)?;
        stream.set_read_timeout(Some(TEST_TIMEOUT))?;
        stream.set_write_timeout(Some(TEST_TIMEOUT))?;
        Ok(Self::over(stream))
    }

    pub(crate) fn half_close(&self) {
        let _ = self.stream.shutdown(Shutdown::Write);
    }
}

impl<S: Read + Write> Client<S> {
    pub(crate) const fn over(stream: S) -> Self {
        Self { stream, correlation_id: 0 }
    }

    /// Sends a request without waiting for the response.
    pub(crate) fn send(&mut self, version: i16, body: &RequestBody) -> io::Result<()> {
        self.correlation_id += 1;
        let frame = request_frame(self.correlation_id, version, body);
        self.stream.write_all(&frame)
    }

    /// Reads the next response frame, without its length prefix.
    pub(crate) fn read_frame(&mut self) -> io::Result<Bytes> {
        let mut length = [0; 4];
        self.stream.read_exact(&mut length)?;
        let mut frame = vec![0; usize::try_from(i32::from_be_bytes(length)).unwrap()];
        self.stream.read_exact(&mut frame)?;
        Ok(Bytes::from(frame))
    }

    /// Sends a request and waits for the response.
    pub(crate) fn request(&mut self, version: i16, body: &RequestBody) -> io::Result<ResponseBody> {
        self.send(version, body)?;
        let frame = self.read_frame()?;
        let (correlation_id, body) = decode_response(body.api_key(), version, frame).unwrap();
        assert_eq!(correlation_id, self.correlation_id);
        Ok(body)
    }

    /// Creates a topic with one partition.
    pub(crate) fn create_topic(&mut self, name: &str, configs: &[(&str, &str)]) {
        let configs = configs
            .iter()
            .map(|(key, value)| CreatableTopicConfig {
                name: (*key).to_owned(),
                value: Some((*value).to_owned()),
                ..Default::default()
            })
            .collect();
        let topic = CreatableTopic {
            name: name.to_owned(),
            num_partitions: 1,
            replication_factor: 1,
            configs,
            ..Default::default()
        };
        let request = CreateTopicsRequest { topics: vec![topic], ..Default::default() };
        let response = call!(self, CreateTopics, 5, request);
        assert_eq!(response.topics[0].error_code, 0, "{response:?}");
    }

    /// Produces a batch to partition 0. Returns its base offset or the error code.
    pub(crate) fn produce(&mut self, topic: &str, batch: Bytes) -> io::Result<Result<i64, i16>> {
        let response = self.request(PRODUCE_VERSION, &produce_request(topic, -1, batch))?;
        let ResponseBody::Produce(response) = response else { panic!("unexpected response type") };
        let partition = &response.responses[0].partition_responses[0];
        Ok(if partition.error_code == 0 { Ok(partition.base_offset) } else { Err(partition.error_code) })
    }

    /// Sends one fetch for partition 0. Returns the offset and value of each record at or after `offset`.
    pub(crate) fn fetch(&mut self, topic: &str, offset: i64) -> io::Result<Vec<(i64, Bytes)>> {
        let response = self.request(FETCH_VERSION, &fetch_request(topic, offset, 0))?;
        let ResponseBody::Fetch(response) = response else { panic!("unexpected response type") };
        let partition = &response.responses[0].partitions[0];
        assert_eq!(partition.error_code, 0, "{partition:?}");
        let Some(Records::Memory(bytes)) = &partition.records else { return Ok(Vec::new()) };
        let mut values = Vec::new();
        for batch in batches(bytes) {
            values.extend(values_of(&batch.unwrap()).into_iter().filter(|(at, _)| *at >= offset));
        }
        Ok(values)
    }

    /// Fetches all records of partition 0.
    pub(crate) fn fetch_all(&mut self, topic: &str) -> io::Result<Vec<(i64, Bytes)>> {
        let mut all: Vec<(i64, Bytes)> = Vec::new();
        loop {
            let next = all.last().map_or(0, |(offset, _)| offset + 1);
            let more = self.fetch(topic, next)?;
            if more.is_empty() {
                return Ok(all);
            }
            all.extend(more);
        }
    }

    /// Requests metadata for all topics.
    pub(crate) fn metadata(&mut self) -> io::Result<MetadataResponse> {
        let response = self.request(9, &MetadataRequest { topics: None, ..Default::default() }.into())?;
        let ResponseBody::Metadata(response) = response else { panic!("unexpected response type") };
        Ok(response)
    }

    /// Reads until the node closes the connection. Returns the number of bytes read.
    pub(crate) fn wait_for_close(mut self) -> usize {
        let mut total = 0;
        let mut buffer = vec![0; 64 * 1024];
        loop {
            match self.stream.read(&mut buffer) {
                Ok(0) => return total,
                Ok(n) => total += n,
                Err(error) if error.kind() == io::ErrorKind::ConnectionReset => return total,
                // TLS reports this if the node closes the socket without a `close_notify` alert.
                Err(error) if error.kind() == io::ErrorKind::UnexpectedEof => return total,
                Err(error) => panic!("the node neither responded nor closed the connection: {error}"),
            }
        }
    }
}

/// Encodes a request, including its length prefix.
pub(crate) fn request_frame(correlation_id: i32, version: i16, body: &RequestBody) -> Bytes {
    let header = RequestHeader { api_key: body.api_key(), version, correlation_id, client_id: Some("test".to_owned()) };
    encode_request(&header, body).unwrap().to_bytes()
}

/// Builds a batch with one record per value.
pub(crate) fn batch<V: AsRef<[u8]>>(values: &[V]) -> Bytes {
    // Retention would delete a record with a fixed date from any test that lasts until the first retention check.
    static START: LazyLock<Timestamp> =
        LazyLock::new(|| Timestamp::new(UNIX_EPOCH.elapsed().unwrap().as_millis().try_into().unwrap()));

    let mut builder = BatchBuilder::new();
    for value in values {
        builder.push(&NewRecord { timestamp: *START, key: None, value: Some(value.as_ref()), headers: &[] });
    }
    builder.build()
}

pub(crate) fn produce_request(topic: &str, acks: i16, batch: Bytes) -> RequestBody {
    let partition = PartitionProduceData { index: 0, records: Some(Records::Memory(batch)), ..Default::default() };
    let topic = TopicProduceData { name: topic.to_owned(), partition_data: vec![partition], ..Default::default() };
    RequestBody::Produce(ProduceRequest { acks, timeout_ms: 30_000, topic_data: vec![topic], ..Default::default() })
}

pub(crate) fn fetch_request(topic: &str, offset: i64, max_wait_ms: i32) -> RequestBody {
    let partition = FetchPartition {
        partition: 0,
        fetch_offset: offset,
        partition_max_bytes: 16 * 1024 * 1024,
        ..Default::default()
    };
    let topic = FetchTopic { topic: topic.to_owned(), partitions: vec![partition], ..Default::default() };
    RequestBody::Fetch(FetchRequest { max_wait_ms, min_bytes: 1, topics: vec![topic], ..Default::default() })
}

fn values_of(batch: &BatchView<'_>) -> Vec<(i64, Bytes)> {
    batch
        .records()
        .unwrap()
        .map(|record| record.unwrap())
        .map(|record| (record.offset.get(), Bytes::copy_from_slice(record.value.unwrap())))
        .collect()
}

/// Returns every API that a broker listener supports, with its version range.
pub(crate) fn supported_apis() -> impl Iterator<Item = (ApiKey, RangeInclusive<i16>)> {
    ApiKey::ALL.iter().filter_map(|api| Some((*api, ListenerType::Broker.supported_versions(*api)?)))
}

/// Returns the non-zero error codes at any depth of a response.
pub(crate) fn error_codes(response: &ResponseBody) -> Vec<i16> {
    let text = format!("{response:?}");
    let codes = text.split("error_code: ").skip(1).map(|rest| rest.split([',', ' ']).next().unwrap().parse().unwrap());
    codes.filter(|code| *code != 0).collect()
}
