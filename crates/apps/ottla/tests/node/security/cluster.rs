//! A process with one or more nodes, in which every listener is secured.

use std::io;
use std::net::{SocketAddr, TcpStream};
use std::time::Duration;
use std::{fs, thread};

use ottla_access::acl::Operation;
use ottla_engine::config::STANDARD_AUTHORIZER;
use ottla_protocol::messages::ApiVersionsRequest;
use ottla_tls::generate::{Authority, Issued};
use ottla_tls::rustls::pki_types::CertificateDer;
use ottla_tls::rustls::{ClientConnection, StreamOwned};
use serde_json::Value;

use super::credentials::{AUDIENCE, ISSUER, SigningKey, basic, issue, key_store, password, tls_config};
use super::login::SCRAM;
use crate::testkit::{
    Client, Process, TempDir, batch, eventually, exit, free_port, http, poll_until, socket_address, start_command,
    wait_until, with_open_file_limit,
};

/// The SASL_SSL listener, whose security settings also apply to the HTTP port and the registry.
pub(super) const CLIENT: &str = "CLIENT";
/// The inter-broker listener, which requires a client certificate.
pub(super) const MUTUAL: &str = "MUTUAL";
/// The SASL_PLAINTEXT listener.
pub(super) const CLEAR: &str = "CLEAR";
/// The controller listener, which requires a client certificate.
pub(super) const CONTROLLER: &str = "CONTROLLER";

pub(super) const KEY_STORE: &str = "node.pem";
pub(super) const KEY_SET: &str = "jwks.json";
pub(super) const READY_FILE: &str = "ready.json";

pub(super) type TlsClient = Client<StreamOwned<ClientConnection, TcpStream>>;

/// A secured cluster. Its super users are the nodes and `admin`, which has both a certificate and a password.
pub(super) struct Secured {
    pub(super) process: Process,
    pub(super) authority: Authority,
    /// Each node's entry in the ready file.
    pub(super) nodes: Vec<Value>,
    args: Vec<String>,
    pub(super) dir: TempDir,
}

impl Secured {
    /// Starts the process with additional arguments, and waits until it is ready.
    pub(super) fn start(args: &[&str]) -> Self {
        let mut cluster = Self::spawn(args);
        cluster.wait_until_ready();
        cluster
    }

    pub(super) fn spawn(extra_args: &[&str]) -> Self {
        let dir = TempDir::new("security");
        let authority = Authority::new("Test authority").unwrap();
        fs::write(dir.join("ca.pem"), authority.certificate_pem()).unwrap();
        fs::write(dir.join(KEY_STORE), key_store(&issue(&authority, "node"))).unwrap();
        fs::write(dir.join(KEY_SET), SigningKey::FIRST.key_set()).unwrap();
        let flags = ["--data", &dir.join("data"), "--ready-file", &dir.join(READY_FILE), "--http-port", "0"];
        let mut args = flags.map(str::to_owned).to_vec();
        args.extend(properties(&dir).iter().map(|property| format!("--set={property}")));
        args.extend(extra_args.iter().map(|arg| (*arg).to_owned()));
        let process = spawn(&Vec::from_iter(args.iter().map(String::as_str)));
        Self { process, authority, nodes: Vec::new(), args, dir }
    }

    pub(super) fn wait_until_ready(&mut self) {
        let has_several = self.args.iter().any(|arg| arg == "--nodes");
        self.process.lines.expect(if has_several { "nodes are ready" } else { "Node is ready" });
        let ready = self.process.ready_file(&self.dir.join(READY_FILE));
        self.nodes = ready["nodes"].as_array().cloned().unwrap_or_else(|| vec![ready]);
    }

    /// Restarts the process cleanly, without waiting until it is ready. The Kafka listeners keep their ports.
    pub(super) fn respawn(&mut self, extra_args: &[&str]) {
        let args: Vec<&str> = self.args.iter().map(String::as_str).chain(extra_args.iter().copied()).collect();
        if self.process.is_running() {
            assert_eq!(self.process.stop().code(), Some(exit::SUCCESS));
        }
        self.process = spawn(&args);
    }

    /// Replaces a file atomically.
    pub(super) fn replace(&self, name: &str, content: &str) {
        fs::write(self.dir.join("replacement"), content).unwrap();
        fs::rename(self.dir.join("replacement"), self.dir.join(name)).unwrap();
    }

    /// Returns the address of a listener of the node at index `node`.
    pub(super) fn address(&self, node: usize, listener: &str) -> SocketAddr {
        socket_address(&self.nodes[node]["listeners"][listener])
    }

    /// Opens a connection. The TLS handshake happens with its first request.
    pub(super) fn try_connect(&self, address: SocketAddr, identity: Option<&Issued>) -> io::Result<TlsClient> {
        let name = ottla_tls::server_name("localhost").unwrap();
        let connection = ClientConnection::new(tls_config(&self.authority, identity), name).unwrap();
        Ok(Client::over(StreamOwned::new(connection, Client::try_connect(address)?.stream)))
    }

    /// Connects to the first node's SASL_SSL listener, without logging in.
    pub(super) fn connect(&self) -> TlsClient {
        self.try_connect(self.address(0, CLIENT), None).unwrap()
    }

    /// Returns the certificate that the first node presents on its SASL_SSL listener.
    pub(super) fn served_certificate(&self) -> CertificateDer<'static> {
        let mut stream = self.connect().stream;
        stream.conn.complete_io(&mut stream.sock).unwrap();
        stream.conn.peer_certificates().unwrap()[0].clone()
    }

    /// Connects to the first node without TLS, and without logging in.
    pub(super) fn connect_in_clear(&self, listener: &str) -> Client {
        Client::connect(self.address(0, listener))
    }

    /// Connects with a certificate for `user`. It retries, because a slow machine may miss the authentication timeout.
    pub(super) fn certified(&self, node: usize, listener: &str, user: &str) -> TlsClient {
        let identity = issue(&self.authority, user);
        eventually(|| {
            let mut client = self.try_connect(self.address(node, listener), Some(&identity)).unwrap();
            client.request(0, &ApiVersionsRequest::default().into()).is_ok().then_some(client)
        })
    }

    pub(super) fn admin(&self) -> TlsClient {
        self.certified(0, MUTUAL, "admin")
    }

    /// Logs in with SCRAM. It retries, because the node may not have applied a new user yet.
    pub(super) fn log_in(&self, node: usize, user: &str) -> TlsClient {
        eventually(|| {
            let mut client = self.try_connect(self.address(node, CLIENT), None).unwrap();
            client.log_in(SCRAM, user, &password(user)).is_ok().then_some(client)
        })
    }

    /// Runs `attack` while an ordinary user produces and fetches on one connection. Afterwards, that user must still be
    /// able to log in.
    pub(super) fn while_healthy(&self, attack: impl FnOnce() + Send) {
        self.create_user("healthy");
        self.create_topic("healthy", &[1]);
        self.allow("healthy", Operation::All, "healthy");
        let round = |client: &mut TlsClient| {
            let offset = client.produce("healthy", batch(&["well"])).unwrap().unwrap();
            assert_eq!(client.fetch("healthy", offset).unwrap().len(), 1);
        };
        let mut client = self.log_in(0, "healthy");
        thread::scope(|scope| {
            let attack = scope.spawn(attack);
            while !attack.is_finished() {
                round(&mut client);
                thread::sleep(Duration::from_millis(10));
            }
        });
        round(&mut client);
        round(&mut self.log_in(0, "healthy"));
    }

    /// Sends a request to the first node's `http` or `registry` port. The status is 0 if there is no response.
    pub(super) fn https(&self, port: &str, line: &str, headers: &[String], body: &str) -> http::Response {
        let stream = self.try_connect(socket_address(&self.nodes[0][port]), None).unwrap().stream;
        let headers = Vec::from_iter(headers.iter().map(String::as_str).chain([http::JSON]));
        http::exchange(stream, line, &headers, body).unwrap_or_default()
    }

    pub(super) fn metrics(&self) -> String {
        let login = [format!("Authorization: {}", basic("admin", &password("admin")))];
        poll_until(|| self.https("http", "GET /metrics", &login, ""), |it| it.0 == 200).2
    }

    /// Returns the value of a series, whose name includes its labels, or 0 if there is none.
    pub(super) fn metric(&self, series: &str) -> f64 {
        let metrics = self.metrics();
        let value = metrics.lines().find_map(|line| line.strip_prefix(series)?.strip_prefix(' '));
        value.map_or(0.0, |value| value.parse().unwrap())
    }

    /// Waits until `count` log lines contain `text`.
    #[track_caller]
    pub(super) fn wait_for_lines(&self, count: usize, text: &str) {
        wait_until(|| self.process.lines.count(text) >= count);
    }
}

/// The open file limit determines the connection limits, so it is the same on every machine.
fn spawn(args: &[&str]) -> Process {
    Process::spawn(&mut with_open_file_limit(4096, &start_command(args)))
}

fn properties(dir: &TempDir) -> Vec<String> {
    let listeners = [CLIENT, MUTUAL, CLEAR, CONTROLLER].map(|name| format!("{name}://127.0.0.1:{}", free_port()));
    let protocols = format!("{CLIENT}:SASL_SSL,{MUTUAL}:SSL,{CLEAR}:SASL_PLAINTEXT,{CONTROLLER}:SSL");
    vec![
        format!("listeners={}", listeners.join(",")),
        format!("listener.security.protocol.map={protocols}"),
        format!("inter.broker.listener.name={MUTUAL}"),
        format!("controller.listener.names={CONTROLLER}"),
        format!("ssl.keystore.location={}", dir.join(KEY_STORE)),
        format!("ssl.truststore.location={}", dir.join("ca.pem")),
        "ssl.keystore.type=PEM".to_owned(),
        "ssl.truststore.type=PEM".to_owned(),
        "ssl.client.auth=required".to_owned(),
        "ssl.principal.mapping.rules=RULE:^CN=(.*)$/$1/".to_owned(),
        format!("sasl.enabled.mechanisms=PLAIN,{SCRAM},OAUTHBEARER"),
        format!("sasl.oauthbearer.jwks.endpoint.url=file://{}", dir.join(KEY_SET)),
        format!("sasl.oauthbearer.expected.issuer={ISSUER}"),
        format!("sasl.oauthbearer.expected.audience={AUDIENCE}"),
        "sasl.oauthbearer.clock.skew.seconds=0".to_owned(),
        format!("ottla.sasl.scram.bootstrap.credentials={SCRAM}=[name=admin,password={}]", password("admin")),
        format!("authorizer.class.name={STANDARD_AUTHORIZER}"),
        "super.users=User:admin;User:node".to_owned(),
    ]
}
