//! The snippet for franz-go.

use ottla_access::scram::ScramMechanism;
use ottla_collections::OrdSet;
use ottla_sasl::Mechanism;

use super::endpoint::{CA_FILE, Endpoint, IDENTITY_FILE, PASSWORD_VARIABLE, TOKEN_FILE, USER_VARIABLE};
use super::source::{GROUP, TOPIC, indented, literal, server_literals};

const MODULE: &str = "github.com/twmb/franz-go/pkg";

/// The parts of the program that depend on the security settings. Go rejects an unused import.
#[derive(Default)]
struct Security {
    standard_packages: OrdSet<&'static str>,
    client_packages: Vec<&'static str>,
    statements: Vec<String>,
    options: Vec<String>,
}

pub(super) fn program(endpoint: &Endpoint) -> String {
    let mut security = Security::default();
    security.standard_packages.extend(["context", "fmt", "log"]);
    security.client_packages.push("kgo");
    if endpoint.protocol.uses_tls() {
        security.add_tls(endpoint);
    }
    if let Some(mechanism) = endpoint.mechanism {
        security.add_sasl(mechanism);
    }

    let imports = indented(&security.imports(), "\t");
    let statements = indented(&security.statements, "\t");
    let options = indented(&security.options, "\t\t");
    let servers = server_literals(&endpoint.bootstrap);

    format!(
        r#"// go mod init hello && go mod tidy
package main

import (
{imports})

func main() {{
{statements}	client, err := kgo.NewClient(
		kgo.SeedBrokers({servers}),
{options}		kgo.ConsumerGroup("{GROUP}"),
		kgo.ConsumeTopics("{TOPIC}"),
	)
	check(err)
	defer client.Close()

	ctx := context.Background()
	check(client.ProduceSync(ctx, &kgo.Record{{Topic: "{TOPIC}", Value: []byte("Hello from Go")}}).FirstErr())

	fetches := client.PollFetches(ctx)
	check(fetches.Err())
	fetches.EachRecord(func(record *kgo.Record) {{ fmt.Println(string(record.Value)) }})
	check(client.CommitUncommittedOffsets(ctx))
}}

func check(err error) {{
	if err != nil {{
		log.Fatal(err)
	}}
}}
"#
    )
}

impl Security {
    fn add_tls(&mut self, endpoint: &Endpoint) {
        self.standard_packages.insert("crypto/tls");
        self.statements.push("config := &tls.Config{}".to_owned());

        if endpoint.has_private_ca {
            self.standard_packages.extend(["crypto/x509", "os"]);
            self.statements.extend([
                format!(r#"ca, err := os.ReadFile("{CA_FILE}")"#),
                "check(err)".to_owned(),
                "config.RootCAs = x509.NewCertPool()".to_owned(),
                "config.RootCAs.AppendCertsFromPEM(ca)".to_owned(),
            ]);
        }
        if endpoint.needs_certificate {
            self.statements.extend([
                format!(r#"identity, err := tls.LoadX509KeyPair("{IDENTITY_FILE}", "{IDENTITY_FILE}")"#),
                "check(err)".to_owned(),
                "config.Certificates = []tls.Certificate{identity}".to_owned(),
            ]);
        }

        self.statements.push(String::new());
        self.options.push("kgo.DialTLSConfig(config),".to_owned());
    }

    fn add_sasl(&mut self, mechanism: Mechanism) {
        let password = format!(r#"Auth{{User: os.Getenv("{USER_VARIABLE}"), Pass: os.Getenv("{PASSWORD_VARIABLE}")}}"#);
        let (package, login) = match mechanism {
            Mechanism::Plain => ("sasl/plain", format!("plain.{password}.AsMechanism()")),
            Mechanism::Scram(ScramMechanism::Sha256) => ("sasl/scram", format!("scram.{password}.AsSha256Mechanism()")),
            Mechanism::Scram(ScramMechanism::Sha512) => ("sasl/scram", format!("scram.{password}.AsSha512Mechanism()")),
            Mechanism::OAuthBearer => {
                self.standard_packages.insert("strings");
                let read = format!(r#"token, err := os.ReadFile("{TOKEN_FILE}")"#);
                self.statements.extend([read, "check(err)".to_owned(), String::new()]);
                ("sasl/oauth", "oauth.Auth{Token: strings.TrimSpace(string(token))}.AsMechanism()".to_owned())
            }
        };

        self.standard_packages.insert("os");
        self.client_packages.push(package);
        self.options.push(format!("kgo.SASL({login}),"));
    }

    fn imports(&self) -> Vec<String> {
        let mut lines: Vec<String> = self.standard_packages.iter().copied().map(literal).collect();
        lines.push(String::new());
        for package in &self.client_packages {
            lines.push(literal(&format!("{MODULE}/{package}")));
        }
        lines
    }
}
