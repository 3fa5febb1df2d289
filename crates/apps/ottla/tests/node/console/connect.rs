//! The requests that the console sends to a Kafka Connect worker.

use std::io::{BufRead as _, BufReader, Write as _};
use std::net::TcpListener;
use std::sync::mpsc;

use serde_json::json;

use crate::testkit::{Console, Node};

const STATUS: &str = r#"{"a/b": {"status": {"name": "a/b", "type": "sink",
    "connector": {"state": "RUNNING", "worker_id": "w:8083"},
    "tasks": [{"id": 0, "state": "FAILED", "worker_id": "w:8083", "trace": "DataException"}]}}}"#;

#[test]
fn connectors_are_listed_and_controlled_through_the_worker() {
    let worker = TcpListener::bind("127.0.0.1:0").unwrap();
    let (sender, requests) = mpsc::channel();
    let address = worker.local_addr().unwrap();
    std::thread::spawn(move || {
        for mut stream in worker.incoming().map(Result::unwrap) {
            let head = BufReader::new(&stream).lines().map(Result::unwrap).take_while(|line| !line.is_empty());
            sender.send(Vec::from_iter(head)).unwrap();
            write!(stream, "HTTP/1.0 200 OK\r\n\r\n{STATUS}").unwrap();
        }
    });
    let node = Node::start_empty(&["--set", &format!("ottla.console.connect.url=http://a:b@{address}")]);
    let console = Console(node.http);

    let preview = console.post("connectors/control?dry_run=true", &json!({ "name": "a/b", "action": "pause" }));
    assert_eq!(preview["command"], format!("ottla connector pause a/b --connect http://{address}"));
    for (action, task, line) in [
        ("resume", None, "PUT /connectors/a%2Fb/resume"),
        ("pause", None, "PUT /connectors/a%2Fb/pause"),
        ("restart", None, "POST /connectors/a%2Fb/restart?includeTasks=true"),
        ("restart", Some(0), "POST /connectors/a%2Fb/tasks/0/restart"),
    ] {
        console.post("connectors/control", &json!({ "name": "a/b", "action": action, "task": task }));
        let head = requests.try_recv().unwrap();
        assert_eq!(head[0], format!("{line} HTTP/1.1"));
        assert!(head.contains(&"authorization: Basic YTpi".to_owned()), "{head:?}");
    }
    assert_eq!(console.get("connectors")["items"][0]["tasks"][0]["trace"], "DataException");
    let remote = console.send("connectors", &["Via: 1.1 proxy"], None).1.to_string();
    assert!(remote.contains("FAILED") && !remote.contains("DataException"), "{remote}");
    assert!(!console.get("configs?kind=broker&name=1").to_string().contains("a:b@"));
}
