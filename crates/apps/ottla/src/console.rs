//! `ottla console`: the web console as a client of any Kafka cluster.

use std::io::{Write as _, stderr, stdout};
use std::net::SocketAddr;
use std::path::PathBuf;
use std::process::ExitCode;

use anyhow::Context as _;
use clap::Args;
use ottla_cli::ClientArgs;
use ottla_client::access::Principal;
use ottla_console::{AnonymousAccess, Bundle, Clients, LoginFlags, Remote, Settings, Token};
use ottla_operations::access::Caller;
use ottla_operations::connect::Worker;
use ottla_server::http::BrowserGuard;
use ottla_server::local_address;
use tokio::net::TcpListener;

use crate::explorer::parse_web_dir;

const HOST_ADVICE: &str = "This host name is not allowed. If it is yours, pass it with --allowed-host";

#[derive(Debug, Args)]
#[command(after_help = "Examples:\n  ottla console --listen 127.0.0.1:0  # until Ctrl-C")]
pub(crate) struct ConsoleArgs {
    /// The address to serve on. Whoever has the printed URL acts with this command's credentials.
    #[arg(long, value_name = "IP:PORT", default_value = "127.0.0.1:9090")]
    listen: SocketAddr,
    /// Also admit visitors without the token: local (no records, no changes), read (records) or write (both).
    #[arg(long, value_name = "LEVEL")]
    anonymous_access: Option<AnonymousAccess>,
    /// Accept this public host name, or this .domain, in requests; may be repeated.
    #[arg(long, value_name = "NAME")]
    allowed_host: Vec<String>,
    /// The URL of a Kafka Connect worker.
    #[arg(long, value_name = "URL", env = "OTTLA_CONNECT", hide_env_values = true)]
    connect: Option<Worker>,
    /// Serve the web UI from this directory instead of the embedded copy.
    #[arg(long, value_name = "DIR", env = "OTTLA_WEB_DIR", value_parser = parse_web_dir)]
    web_dir: Option<PathBuf>,
    /// Print the OpenAPI description of the console's API, and exit.
    #[arg(long)]
    openapi: bool,
    #[command(flatten)]
    client: ClientArgs,
}

/// Serves until a signal ends the process. The console has no state to save.
pub(crate) fn run(args: ConsoleArgs) -> ExitCode {
    try_run(args).unwrap_or_else(|error| {
        eprintln!("error: {error:#}");
        ExitCode::FAILURE
    })
}

fn try_run(args: ConsoleArgs) -> anyhow::Result<ExitCode> {
    if args.openapi {
        writeln!(stdout(), "{:#}", ottla_console::openapi())?;
        return Ok(ExitCode::SUCCESS);
    }

    ClientArgs::exit_on_signal().context("cannot handle signals")?;

    let runtime = tokio::runtime::Runtime::new().context("cannot start worker threads")?;
    let found = match runtime.block_on(args.client.connect()) {
        Ok(found) => found,
        Err(code) => return Ok(code),
    };

    let ottla_cli::Clients { admin, producer, consumer, bootstrap, registry, properties, flags, restore_flags, .. } =
        found;
    let clients = Clients { admin, producer, consumer, bootstrap, flags, restore_flags };
    let principal = runtime.block_on(principal(&clients)).context("cannot find out as whom the brokers see you")?;
    let remote = Remote { clients, principal, registry, properties };
    runtime.block_on(serve(args, remote)).map(|()| ExitCode::SUCCESS)
}

async fn principal(clients: &Clients) -> ottla_client::Result<Principal> {
    let admin = clients.admin.clone().build()?;
    Ok(Box::pin(Caller::read(&admin)).await?.principal)
}

async fn serve(args: ConsoleArgs, remote: Remote) -> anyhow::Result<()> {
    // Unbuffered, so that a signal cannot lose lines of the audit log.
    tracing_subscriber::fmt().with_writer(stderr).with_ansi(false).log_internal_errors(false).init();

    let failed = || format!("cannot listen on {} (choose another address with --listen)", args.listen);
    let listener = TcpListener::bind(args.listen).await.with_context(failed)?;
    if args.anonymous_access.is_some() {
        tracing::warn!("Everyone who can reach this console uses your credentials, because of --anonymous-access");
    } else if !args.listen.ip().is_loopback() {
        tracing::warn!("Other machines can reach this console, and its token travels unencrypted");
    }

    let token = Token::generate(args.anonymous_access.is_none()).context("cannot generate a token")?;
    writeln!(stdout(), "{}", token.url(&format!("http://{}", local_address(listener.local_addr()?))))?;

    let anonymous_access = args.anonymous_access.unwrap_or(AnonymousAccess::Local);
    let settings = Settings { anonymous_access, connect: args.connect.map(Ok), login_flags: LoginFlags::default() };
    let guard = BrowserGuard::from_patterns(args.allowed_host, &[args.listen], HOST_ADVICE);
    let bundle = args.web_dir.map_or(Bundle::BuiltIn, Bundle::Dir);
    Ok(ottla_console::serve(listener, guard, token, bundle, remote, settings).await?)
}

#[cfg(test)]
mod tests {
    use std::process::Command;

    use clap::Parser as _;

    #[test]
    fn every_equivalent_command_parses() {
        let description = ottla_console::openapi();
        let paths = description["paths"].as_object().unwrap().values();
        let changes: Vec<_> = paths.filter_map(|path| path["post"]["x-commands"].as_array()).collect();
        assert!(!changes.is_empty() && changes.iter().all(|examples| !examples.is_empty()));
        for line in changes.into_iter().flatten().map(|line| line.as_str().unwrap()) {
            // A real shell splits the words, so that the quoting is tested too. `cat` continues a pipeline.
            let script = format!(r#"ottla() {{ cat; printf '%s\0' ottla "$@"; printf '\1'; }}; {line}"#);
            let output = Command::new("/bin/sh").args(["-c", &script]).output().unwrap();
            assert!(output.status.success() && !output.stdout.is_empty(), "{line}: {output:?}");
            for call in String::from_utf8(output.stdout).unwrap().split_terminator('\u{1}') {
                if let Err(error) = crate::Cli::try_parse_from(call.split_terminator('\0')) {
                    panic!("{line}\n{error}");
                }
            }
        }
    }
}
