//! The summary printed on a terminal at the end of startup: addresses, data directory and a command to try.

use std::io::{IsTerminal as _, stderr, stdin};
use std::net::SocketAddr;

use ottla_console::Console;
use ottla_server::{Addresses, local_address};

use crate::logging;

pub(crate) const FAILOVER_HINT: &str = "To try a failover, type `stop 2` or `kill 2`, then `start 2`";

/// The text of the banner.
#[derive(Debug)]
pub(crate) struct Banner(String);

impl Banner {
    pub(crate) fn new(nodes: &[&Addresses], log_dirs: &[String], console: &Console, is_demo: bool) -> Self {
        let kafka: Vec<SocketAddr> = nodes.iter().filter_map(|node| node.kafka()).collect();
        let web = console.bundle().and_then(|_| nodes.first()?.http.first().copied());
        let registry = nodes.iter().find_map(|node| node.registry.first().copied());
        let suggestion = if is_demo { "group lag --watch" } else { "produce greetings hello --create" };
        let mut text = render(&kafka, web, registry, log_dirs, &format!("{} {suggestion}", program()));
        if nodes.len() > 1 && stdin().is_terminal() {
            text.extend(["  ", FAILOVER_HINT, ".\n\n"]);
        }
        Self(text)
    }

    /// Prints the banner after any queued log lines. Does nothing unless standard error is a terminal.
    pub(crate) fn print(self) {
        if stderr().is_terminal() {
            logging::write_raw(self.0);
        }
    }
}

/// Returns the name by which this program was started. A plain `ottla` would not always work in the suggested command,
/// because `cargo xtask start` runs a binary that is not on the `PATH`.
fn program() -> String {
    std::env::args_os().next().map_or_else(|| "ottla".to_owned(), |name| name.to_string_lossy().into_owned())
}

fn render(
    kafka: &[SocketAddr],
    web: Option<SocketAddr>,
    registry: Option<SocketAddr>,
    log_dirs: &[String],
    command: &str,
) -> String {
    let kafka: Vec<String> = kafka.iter().map(|address| local_address(*address).to_string()).collect();
    let url = |address| format!("http://{}", local_address(address));
    let rows = [
        ("Kafka", (!kafka.is_empty()).then(|| kafka.join(","))),
        ("Registry", registry.map(url)),
        ("Web", web.map(url)),
        ("Data", Some(log_dirs.join(", "))),
        ("Try", kafka.first().map(|broker| format!("{command} -b {broker}"))),
    ];
    let rows: Vec<String> =
        rows.into_iter().filter_map(|(label, value)| Some(format!("    {label:<10}{}\n", value?))).collect();
    format!("\n  Ottla {} is ready. Press Ctrl-C to stop.\n\n{}\n", env!("CARGO_PKG_VERSION"), rows.concat())
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn wildcard_addresses_are_shown_as_loopback() {
        let kafka = ["0.0.0.0:9092", "10.0.0.7:9093"].map(|address| address.parse().unwrap());
        let banner = render(
            &kafka,
            "0.0.0.0:9080".parse().ok(),
            "0.0.0.0:8081".parse().ok(),
            &["/a".to_owned(), "/b".to_owned()],
            "ottla doctor",
        );
        let rows: Vec<&str> = banner.trim().lines().skip(2).map(str::trim).collect();
        let expected = [
            "Kafka     127.0.0.1:9092,10.0.0.7:9093",
            "Registry  http://127.0.0.1:8081",
            "Web       http://127.0.0.1:9080",
            "Data      /a, /b",
            "Try       ottla doctor -b 127.0.0.1:9092",
        ];
        assert_eq!(rows, expected);
    }

    #[test]
    fn controller_without_web_page_shows_only_its_data_directory() {
        assert!(render(&[], None, None, &["/a".to_owned()], "ottla doctor").ends_with("stop.\n\n    Data      /a\n\n"));
    }
}
