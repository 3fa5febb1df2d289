use bytes::Bytes;
use ottla_protocol::frame::{decode_request, encode_response};
use ottla_protocol::messages::api_versions_response::ApiVersion;
use ottla_protocol::messages::describe_cluster_response::DescribeClusterBroker;
use ottla_protocol::messages::{
    ApiKey, ApiVersionsResponse, DescribeClusterResponse, DescribeQuorumResponse, RequestBody, ResponseBody,
    describe_quorum_response,
};
use tokio::io::{AsyncReadExt as _, AsyncWriteExt as _};
use tokio::net::{TcpListener, TcpSocket, TcpStream};

use super::*;

/// A fake Apache Kafka node that supports only the discovery requests.
#[derive(Debug, Clone, Copy)]
enum FakeNode {
    /// A broker, and whether it supports DescribeQuorum.
    Broker(bool),
    Controller,
}

impl FakeNode {
    fn served(self) -> &'static [ApiKey] {
        match self {
            Self::Broker(true) => &[ApiKey::DescribeCluster, ApiKey::DescribeQuorum, ApiKey::DescribeConfigs],
            Self::Broker(false) => &[ApiKey::DescribeCluster],
            Self::Controller => &[ApiKey::DescribeCluster, ApiKey::BrokerRegistration],
        }
    }

    fn respond(self, request: &RequestBody) -> ResponseBody {
        match (self, request) {
            (_, RequestBody::ApiVersions(_)) => {
                let served = |api: &ApiKey| ApiVersion {
                    api_key: api.code(),
                    min_version: *api.versions().start(),
                    max_version: *api.versions().end(),
                    ..Default::default()
                };
                let api_keys = self.served().iter().map(served).collect();
                ApiVersionsResponse { api_keys, ..Default::default() }.into()
            }
            (Self::Broker(_), RequestBody::DescribeCluster(request)) => {
                assert!(request.endpoint_type == 1 && request.include_fenced_brokers);
                describe_cluster_response(&[(1, "b1", 9092), (3, "b3", 9092)])
            }
            (Self::Controller, RequestBody::DescribeCluster(request)) => {
                assert_eq!(request.endpoint_type, 2);
                describe_cluster_response(&[(8, "c8", 9093), (9, "c9", 9093)])
            }
            (Self::Broker(true), RequestBody::DescribeQuorum(_)) => {
                let listener =
                    describe_quorum_response::Listener { host: "c8".to_owned(), port: 9093, ..Default::default() };
                let node =
                    describe_quorum_response::Node { node_id: 8, listeners: vec![listener], ..Default::default() };
                DescribeQuorumResponse { nodes: vec![node], ..Default::default() }.into()
            }
            (Self::Broker(true), RequestBody::DescribeConfigs(_)) => {
                ottla_protocol::messages::DescribeConfigsResponse::default().into()
            }
            (_, request) => panic!("{self:?} received an unexpected request: {request:?}"),
        }
    }

    async fn serve(self, mut stream: TcpStream) {
        while let Ok(length) = stream.read_u32().await {
            let mut frame = vec![0; length as usize];
            stream.read_exact(&mut frame).await.unwrap();
            let request = decode_request(Bytes::from(frame)).unwrap();
            let response = self.respond(&request.body);
            let frame = encode_response(request.header.correlation_id, request.header.version, &response).unwrap();
            stream.write_all(&frame.to_bytes()).await.unwrap();
        }
    }
}

fn describe_cluster_response(nodes: &[(i32, &str, i32)]) -> ResponseBody {
    let node = |(id, host, port): &(i32, &str, i32)| DescribeClusterBroker {
        broker_id: *id,
        host: (*host).to_owned(),
        port: *port,
        ..Default::default()
    };
    let brokers = nodes.iter().map(node).collect();
    DescribeClusterResponse { cluster_id: "abc".to_owned(), brokers, ..Default::default() }.into()
}

fn endpoint(host: &str, port: u16) -> Endpoint {
    Endpoint { host: host.to_owned(), port }
}

fn serve(node: FakeNode, listener: TcpListener) {
    tokio::spawn(async move {
        while let Ok((stream, _)) = listener.accept().await {
            tokio::spawn(node.serve(stream));
        }
    });
}

/// Reserves a local port that refuses connections until the socket starts listening.
fn port() -> (TcpSocket, Endpoint) {
    let socket = TcpSocket::new_v4().unwrap();
    socket.bind("127.0.0.1:0".parse().unwrap()).unwrap();
    let address = socket.local_addr().unwrap();
    (socket, endpoint("127.0.0.1", address.port()))
}

fn start(node: FakeNode) -> Endpoint {
    let (socket, at) = port();
    serve(node, socket.listen(8).unwrap());
    at
}

#[tokio::test]
async fn broker_lists_all_nodes_but_controller_lists_only_controllers() {
    let at = start(FakeNode::Broker(true));
    let cluster = Cluster {
        id: "abc".to_owned(),
        controllers: vec![endpoint("c8", 9093)],
        controller_ids: [8].into(),
        brokers: [(1, endpoint("b1", 9092)), (3, endpoint("b3", 9092))].into(),
        node_ids: Some([1, 3, 8].into()),
        has_auto_replication: false,
        is_remote: false,
    };
    assert_eq!(find_cluster(&Connectors::default(), &[at], "").await.unwrap(), cluster);

    let at = start(FakeNode::Controller);
    let controllers = vec![at.clone(), endpoint("c8", 9093), endpoint("c9", 9093)];
    let cluster = Cluster { controllers, controller_ids: [8, 9].into(), brokers: [].into(), node_ids: None, ..cluster };
    assert_eq!(find_cluster(&Connectors::default(), &[at], "").await.unwrap(), cluster);
}

#[tokio::test]
async fn broker_without_controller_endpoints_is_not_retried() {
    let at = start(FakeNode::Broker(false));
    let error = find_cluster(&Connectors::default(), std::slice::from_ref(&at), "").await.unwrap_err().to_string();
    assert!(error.contains(&at.port.to_string()) && error.contains("--controller-port"), "{error}");
    // Discovery falls through to the next node.
    assert!(find_cluster(&Connectors::default(), &[at, start(FakeNode::Controller)], "").await.is_ok());
}

#[tokio::test]
async fn unavailable_node_is_retried() {
    let (socket, at) = port();
    let listener = socket.listen(8).unwrap();
    let lookup = tokio::spawn(async move { find_cluster(&Connectors::default(), &[at], "").await });
    drop(listener.accept().await.unwrap());
    serve(FakeNode::Controller, listener);
    assert_eq!(lookup.await.unwrap().unwrap().id, "abc");
}

#[tokio::test]
async fn connector_with_invalid_security_settings_never_connects() {
    let error = ottla_client::transport::SecurityConfigError { key: "ssl.x".into(), message: "wrong".into() };
    let brokers = Connector::unusable(error);
    let at = start(FakeNode::Controller);
    let error = Connection::open(&brokers, &at, "test".into()).await.unwrap_err();
    assert!(error.is_rejection() && error.to_string().contains("ssl.x"), "{error}");
    assert!(find_cluster(&Connectors { brokers, controllers: Connector::default() }, &[at], "").await.is_ok());
}

#[tokio::test]
async fn tls_rejection_is_not_followed_by_plaintext() {
    /// A TLS record with the fatal alert `handshake_failure`.
    const ALERT: [u8; 7] = [21, 3, 3, 0, 2, 2, 40];
    let authority = ottla_tls::generate::Authority::new("test").unwrap();
    let properties = [
        ("security.protocol", "SSL"),
        ("ssl.truststore.type", "PEM"),
        ("ssl.truststore.certificates", authority.certificate_pem()),
    ];
    let brokers = Connector::from_properties(&properties.map(|(key, value)| (key.into(), value.into())).into());
    let connectors = Connectors { brokers: brokers.unwrap(), controllers: Connector::default() };
    let (socket, at) = port();
    let listener = socket.listen(8).unwrap();
    let impostor = async {
        let (mut stream, _) = listener.accept().await.unwrap();
        stream.write_all(&ALERT).await.unwrap();
        serve(FakeNode::Controller, listener);
        stream
    };
    let (result, _stream) = tokio::join!(query_any_listener(&connectors, &at, QUERY_TIMEOUT), impostor);
    assert!(!result.unwrap_err().is_retriable());
}
