//! Bind addresses, advertised addresses, and the related log messages.

use std::net::{IpAddr, Ipv4Addr, Ipv6Addr, SocketAddr, TcpListener, TcpStream};

use ottla_protocol::messages::{ResponseBody, VoteRequest};
use rustix::io::Errno;

use crate::testkit::{Client, Node, Process, TempDir, exit, http, socket_address, start_command};

/// A local address other than `localhost`, used in place of an external interface.
const EXTERNAL_IP: IpAddr = IpAddr::V4(Ipv4Addr::new(127, 0, 0, 2));

/// Returns the loopback addresses available on this machine.
fn loopbacks() -> Vec<IpAddr> {
    let both = [IpAddr::V4(Ipv4Addr::LOCALHOST), IpAddr::V6(Ipv6Addr::LOCALHOST)];
    both.into_iter().filter(|ip| TcpListener::bind((*ip, 0)).is_ok()).collect()
}

/// Returns the broker host advertised to a client that connects to `address`.
fn advertised_host(address: SocketAddr) -> String {
    Client::connect(address).metadata().unwrap().brokers.remove(0).host
}

#[test]
#[cfg_attr(not(target_os = "linux"), ignore = "needs the loopback address 127.0.0.2")]
fn node_listens_on_loopback_by_default() {
    let node = Node::start_empty(&[]);
    for ip in loopbacks() {
        assert_eq!(advertised_host(SocketAddr::new(ip, node.kafka.port())), ip.to_string());
        assert_eq!(http::get(SocketAddr::new(ip, node.http.port()), "/readyz", &[]).0, 200, "{ip}");
    }
    for port in [node.kafka.port(), node.http.port()] {
        let refused = TcpStream::connect((EXTERNAL_IP, port)).unwrap_err();
        assert_eq!(Errno::from_io_error(&refused), Some(Errno::CONNREFUSED));
    }
    assert!(node.lines.find("from this machine only; use --listen").is_some());
}

#[test]
#[cfg_attr(not(target_os = "linux"), ignore = "needs the loopback address 127.0.0.2")]
fn listen_flag_exposes_the_node_and_logs_a_warning() {
    let node = Node::start_empty(&["--listen", "0.0.0.0"]);
    for ip in loopbacks().into_iter().chain([EXTERNAL_IP]) {
        assert_eq!(
            advertised_host(SocketAddr::new(ip, node.kafka.port())),
            ip.to_string(),
            "the address that the client connected to is advertised"
        );
        assert_eq!(http::get(SocketAddr::new(ip, node.http.port()), "/readyz", &[]).0, 200, "{ip}");
    }
    let warning = node.lines.find("reachable from other machines").unwrap();
    assert!(warning["open"].as_str().unwrap().contains(&format!("0.0.0.0:{}", node.kafka.port())), "{warning}");
    assert!(warning["advertised"].as_str().unwrap().ends_with("the address each client connects to"), "{warning}");
}

#[test]
#[cfg_attr(not(target_os = "linux"), ignore = "needs the loopback address 127.0.0.2")]
fn listener_properties_expose_the_node_as_in_apache_kafka() {
    let dir = TempDir::new("kafkas");
    let file = dir.join("server.properties");
    for (number, (line, host)) in [
        ("listeners=PLAINTEXT://:9092", "127.0.0.2"),
        ("advertised.listeners=PLAINTEXT://kafka.example:9092", "kafka.example"),
    ]
    .into_iter()
    .enumerate()
    {
        std::fs::write(&file, format!("{line}\n")).unwrap();
        let node = Node::start_on(&dir.join(&number.to_string()), &["--config", &file]);
        assert_eq!(advertised_host(SocketAddr::new(EXTERNAL_IP, node.kafka.port())), host);
        assert!(node.lines.find("reachable from other machines").is_some());
        assert!(
            TcpStream::connect((EXTERNAL_IP, node.http.port())).is_err(),
            "the HTTP listener is configured separately"
        );
    }
}

#[test]
fn port_flag_changes_the_advertised_port_only_if_it_matched_the_listener_port() {
    let dir = TempDir::new("moved");
    let file = dir.join("server.properties");
    for (number, (advertised, follows)) in [(9092, true), (29092, false)].into_iter().enumerate() {
        let lines = format!("listeners=PLAINTEXT://:9092\nadvertised.listeners=PLAINTEXT://localhost:{advertised}\n");
        std::fs::write(&file, lines).unwrap();
        let node = Node::start_on(&dir.join(&number.to_string()), &["--config", &file]);
        let response = Client::connect(node.kafka).metadata().unwrap();
        let expected = if follows { node.kafka.port().into() } else { advertised };
        assert_eq!(response.brokers[0].port, expected);
    }
}

#[test]
fn controller_and_broker_listeners_serve_separate_apis() {
    let dir = TempDir::new("controller");
    let ready = dir.join("ready.json");
    let node = Node::start_on(&dir.join("data"), &["--controller-port", "0", "--ready-file", &ready]);
    let written = node.ready_file(&ready);
    assert_eq!(written["kafka"], node.kafka.to_string());
    let controller = socket_address(&written["listeners"]["CONTROLLER"]);
    assert_ne!(controller, node.kafka);
    assert!(node.lines.find(&format!("ottla start --join localhost:{}", node.kafka.port())).is_some());

    let vote = VoteRequest::default().into();
    assert!(matches!(Client::connect(controller).request(2, &vote).unwrap(), ResponseBody::Vote(_)));
    assert!(Client::connect(controller).metadata().is_err(), "Metadata is a broker API");
    assert!(Client::connect(node.kafka).request(2, &vote).is_err(), "Vote is a controller API");
    assert_eq!(node.stop().code(), Some(exit::SUCCESS));
}

#[test]
fn join_flag_requires_host_and_port() {
    Process::spawn(&mut start_command(&["--join", "node-1"])).assert_fails(exit::USAGE, "HOST:PORT");
}

#[test]
fn listen_flag_rejects_a_port() {
    Process::spawn(&mut start_command(&["--listen", "0.0.0.0:9092"])).assert_fails(exit::USAGE, "--port");
}

#[test]
fn missing_listener_is_fatal_for_a_new_broker_and_a_warning_for_a_registered_one() {
    const BOTH: [&str; 2] = [
        "--set=listeners=PLAINTEXT://localhost:0,EXTERNAL://localhost:0",
        "--set=listener.security.protocol.map=PLAINTEXT:PLAINTEXT,EXTERNAL:PLAINTEXT,CONTROLLER:PLAINTEXT",
    ];
    let dir = TempDir::new("cluster-listeners");
    let first = Node::start_on(&dir.join("1"), &[&BOTH[..], &["--controller-port", "0"]].concat());
    let data = dir.join("2");
    let join = format!("--join={}", first.kafka);
    // Try twice. The first attempt leaves a metadata log on disk, and the second attempt must still be rejected.
    for _ in 0..2 {
        Process::start(&["--data", &data, &join])
            .assert_fails(exit::FAILURE, "lacks listeners that all other brokers have: EXTERNAL.");
    }
    assert_eq!(Node::start_on(&data, &[&BOTH[..], &[&join]].concat()).stop().code(), Some(exit::SUCCESS));

    let warning = Node::start_on(&data, &[&join]).lines.find("listeners.missing").unwrap();
    assert!(warning["level"] == "WARN" && warning.to_string().contains("EXTERNAL"), "{warning}");
}
