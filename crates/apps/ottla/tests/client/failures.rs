//! Failures that all commands report in the same way.

use std::io::Write as _;
use std::net::TcpListener;

use serde_json::Value;

use crate::harness::{Outcome, Running, Signal};
use crate::testkit::{Cluster, command, exit, free_port};

pub(crate) fn run(args: &[&str]) -> Outcome {
    Running::spawn(&mut command(args)).wait()
}

/// Returns the address of a port on which nothing listens.
pub(crate) fn closed_port() -> String {
    format!("127.0.0.1:{}", free_port())
}

/// Returns the address of a server that sends `greeting` on every connection, and then nothing.
pub(crate) fn other_server(greeting: &'static str) -> String {
    let address = closed_port();
    let listener = TcpListener::bind(&address).unwrap();
    std::thread::spawn(move || {
        let mut open = Vec::new();
        for mut stream in listener.incoming().map(Result::unwrap) {
            let _ = stream.write_all(greeting.as_bytes());
            open.push(stream);
        }
    });
    address
}

#[test]
fn missing_broker_is_reported_without_waiting_for_the_timeout() {
    let address = closed_port();
    for args in [&["topic", "list"][..], &["produce", "t", "a"], &["consume", "t"], &["bench", "e2e"]] {
        let error = run(&[args, &["-b", &address, "--timeout", "1h"]].concat()).failure(exit::CANNOT_CONNECT);
        assert!(
            error.contains(&format!("no broker is reachable at {address}")) && error.contains("refused"),
            "{error}"
        );
    }
    let outcome = run(&["topic", "list", "-b", &address, "-o", "json"]);
    let error: Value = serde_json::from_str(&outcome.stderr).unwrap();
    assert_eq!(
        (outcome.code, outcome.text(), &error["error"]["code"]),
        (exit::CANNOT_CONNECT, String::new(), &"CANNOT_CONNECT".into())
    );
}

#[test]
fn port_of_another_service_is_reported() {
    let error =
        run(&["topic", "list", "-b", &other_server("HTTP/1.1 400 Bad Request\r\n\r\n")]).failure(exit::CANNOT_CONNECT);
    assert!(error.contains("does not speak the plaintext Kafka protocol"), "{error}");
    run(&["topic", "list", "-b", &other_server(""), "--timeout", "100ms"]).failure(exit::CANNOT_CONNECT);
}

#[test]
fn invalid_properties_are_rejected_before_connecting() {
    let rejected = |property| run(&["topic", "list", "-b", &closed_port(), "-X", property]).failure(exit::USAGE);
    assert!(rejected("linger.sm=1").contains("did you mean \"linger.ms\"?"));
    assert!(rejected("acks=2").contains("acks must be"));
    assert!(rejected("security.protocol=TLS").contains("security.protocol"));
    assert!(rejected("ssl.truststore.locaton=a").contains("ssl.truststore.locaton"));
}

#[test]
fn watch_ends_quietly_on_a_closed_pipe_or_ctrl_c() {
    let cluster = Cluster::start();
    let end = |stop: fn(&mut Running)| {
        let mut watch = cluster.spawn(&["broker", "list", "--watch=10ms"]);
        watch.read_line();
        stop(&mut watch);
        let outcome = watch.wait();
        (outcome.code, outcome.stderr)
    };
    assert_eq!(end(Running::close_stdout), (exit::SUCCESS, String::new()));
    assert_eq!(end(|watch| watch.signal(Signal::INT)), (exit::INTERRUPTED, String::new()));
}

#[test]
fn closed_pipe_does_not_skip_the_change_that_follows_a_plan() {
    let cluster = Cluster::start();
    let topic = cluster.create_topic(1);
    let (reader, writer) = std::io::pipe().unwrap();
    drop(reader);
    let mut delete = command(&["topic", "delete", &topic, "--yes", "-b", cluster.bootstrap()]);
    assert!(delete.stdout(writer).output().unwrap().status.success());
    cluster.ottla(&["topic", "describe", &topic]).failure(exit::NOT_FOUND);
}
