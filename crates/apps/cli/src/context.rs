//! The context that every command receives: the shared flags, the connection to the cluster, and terminal output.

use std::cell::OnceCell;
use std::future::pending;
use std::io::{self, IsTerminal as _, stderr};
use std::time::Duration;

use clap::{ArgMatches, Args, ColorChoice, FromArgMatches as _};
use indicatif::MultiProgress;
use ottla_client::admin::Probe;
use ottla_client::{Admin, ErrorCode};
use ottla_operations::backup::backup_status;
use ottla_operations::responsive;
use ottla_operations::shell::{Command, Options};
use ottla_operations::undo::undo_command;
use tokio::sync::SetOnce;

use crate::connection::{ClientKind, Connection, ConnectionArgs};
use crate::error::{Error, Exit, Result, is_security_failure};
use crate::interrupt::{Interrupt, Signals};
use crate::output::{self, Report};
use crate::progress::{Progress, ProgressMode};
use crate::properties::Properties;
use crate::terminal::{Format, printable, warning_line, write_diagnostic};
use crate::units::format_duration;
use crate::watchdog::Watchdog;

/// How long an error waits for the facts that only improve its message.
const SUGGESTION_TIMEOUT: Duration = Duration::from_secs(1);

// These structs have no doc comments, because clap would make them the description of every command.
#[derive(Debug, Args)]
pub(crate) struct GlobalArgs {
    #[command(flatten)]
    connection: ConnectionArgs,
    #[command(flatten)]
    output: OutputArgs,
}

impl GlobalArgs {
    /// Reads the flags of a command that has only the [`OutputArgs`].
    pub(crate) fn without_connection(matches: &ArgMatches) -> Result<Self, clap::Error> {
        let defaults = ConnectionArgs::augment_args(clap::Command::new("ottla")).try_get_matches_from(["ottla"])?;
        Ok(Self {
            connection: ConnectionArgs::from_arg_matches(&defaults)?,
            output: OutputArgs::from_arg_matches(matches)?,
        })
    }

    pub(crate) const fn is_verbose(&self) -> bool {
        self.output.verbose
    }
}

#[derive(Debug, Args)]
#[command(next_help_heading = "Output")]
pub(crate) struct OutputArgs {
    /// The output format: table, json, ndjson, tsv or name.
    #[arg(short, long, value_name = "FORMAT", default_value = "table", hide_possible_values = true)]
    output: Format,
    /// Print no notes and no progress.
    #[arg(short, long)]
    quiet: bool,
    /// Log connections, retries and group events on standard error.
    #[arg(short, long)]
    verbose: bool,
    /// How to show progress: auto (a bar on a terminal), plain, json or none.
    #[arg(long, value_name = "MODE", default_value = "auto", hide_possible_values = true)]
    progress: ProgressMode,
    /// The same as --progress none.
    #[arg(long)]
    no_progress: bool,
    /// When to use colours.
    #[arg(long, value_name = "WHEN", default_value = "auto")]
    color: ColorChoice,
}

#[derive(Debug)]
pub(crate) struct Context {
    args: GlobalArgs,
    /// Resolved on first use, so that a broken profile does not prevent the command that repairs it.
    connection: OnceCell<Result<Connection>>,
    is_dry_run: bool,
    admin: SetOnce<Admin>,
    forwarder: OnceCell<Admin>,
    /// The only probe of a dry run.
    probe: OnceCell<Probe>,
    watchdog: Watchdog,
    signals: Signals,
    progress: MultiProgress,
}

impl Context {
    pub(crate) fn new(args: GlobalArgs, is_dry_run: bool) -> Self {
        match args.output.color {
            ColorChoice::Auto => {}
            ColorChoice::Always => anstream::ColorChoice::Always.write_global(),
            ColorChoice::Never => anstream::ColorChoice::Never.write_global(),
        }

        let progress = MultiProgress::new();
        let (connection, admin, forwarder, probe, watchdog, signals) = Default::default();
        Self { args, connection, is_dry_run, admin, forwarder, probe, watchdog, signals, progress }
    }

    /// Runs a command, and names the missing part of the cluster if the command is slow.
    pub(crate) async fn supervise(&self, command: impl Future<Output = Result<()>>) -> Result<()> {
        tokio::select! {
            biased;
            result = command => result.map_err(|error| self.watchdog.explain(error)),
            never = self.watchdog.run(|warning| self.warn(warning)) => match never {},
            error = self.watch_controller() => Err(error),
        }
    }

    /// Ends a dry run that waits for the controller. A change keeps waiting, after a warning.
    async fn watch_controller(&self) -> Error {
        let outage = responsive::controller_outage(self.admin.wait().await).await;
        if self.is_dry_run {
            return Error::outage(outage);
        }

        self.warn(self.watchdog.record(outage));
        pending().await
    }

    /// Announces that the command is about to wait for the cluster or its schema registry.
    pub(crate) fn begin_wait(&self) {
        if let Some(Ok(connection)) = self.connection.get() {
            self.watchdog.start(connection, self.timeout());
        }
    }

    /// Announces that the command now waits for the user, or for its next repetition.
    pub(crate) fn end_wait(&self) {
        self.watchdog.stop();
    }

    pub(crate) const fn is_dry_run(&self) -> bool {
        self.is_dry_run
    }

    pub(crate) fn connection_args(&self) -> &ConnectionArgs {
        &self.args.connection
    }

    pub(crate) fn connection(&self) -> Result<&Connection> {
        self.connection.get_or_init(|| self.args.connection.resolve()).as_ref().map_err(Error::clone)
    }

    /// Returns the properties for a builder's `set_all`, including `bootstrap.servers`.
    pub(crate) fn properties(&self, client: ClientKind) -> Result<Properties> {
        Ok(self.connection()?.properties_for(client, self.timeout()))
    }

    pub(crate) fn timeout(&self) -> Duration {
        self.args.connection.timeout
    }

    /// Returns an admin client that has reached the cluster. Its calls wait for a failover, except in a dry run, which
    /// gets a [`Self::responsive_admin`].
    pub(crate) async fn admin(&self) -> Result<Admin> {
        let admin = match self.admin.get() {
            Some(admin) => admin.clone(),
            None => self.connect(Admin::builder("").set_all(self.properties(ClientKind::Admin)?).connect()).await?,
        };
        let admin = if self.is_dry_run { admin.avoiding(&self.probe(&admin).await) } else { admin };

        // Only the first call sets it.
        _ = self.admin.set(admin.clone());
        Ok(admin)
    }

    /// Returns an admin client for a report, which leaves out the brokers that do not respond now. A change should use
    /// [`Self::admin`].
    pub(crate) async fn responsive_admin(&self) -> Result<Admin> {
        let admin = self.admin().await?;
        Ok(admin.avoiding(&self.probe(&admin).await))
    }

    /// Like [`Self::responsive_admin`], and also returns the report's [`responsive::forwarder`].
    pub(crate) async fn responsive_admins(&self) -> Result<(Admin, Admin)> {
        let admin = self.admin().await?;
        let forwarder = match self.forwarder.get() {
            Some(forwarder) => forwarder.clone(),
            None => Admin::builder("").set_all(self.properties(ClientKind::Admin)?).build()?,
        };

        let probe = self.probe(&admin).await;
        Ok((admin.avoiding(&probe), responsive::forwarder(self.forwarder.get_or_init(|| forwarder), &probe)))
    }

    /// Names the brokers that a dry run has left out.
    pub(crate) fn missing_brokers(&self) -> Option<String> {
        responsive::missing_brokers(self.admin.get()?)
    }

    async fn probe(&self, admin: &Admin) -> Probe {
        if let Some(probe) = self.probe.get() {
            return probe.clone();
        }

        let probe = responsive::probe_for_report(admin).await;
        self.watchdog.ignore_brokers();
        if self.is_dry_run { self.probe.get_or_init(|| probe).clone() } else { probe }
    }

    /// Waits for a builder's `connect`, and explains a failure.
    pub(crate) async fn connect<T>(&self, connect: impl Future<Output = Result<T, ottla_client::Error>>) -> Result<T> {
        let connection = self.connection()?;
        let servers = connection.bootstrap();
        self.begin_wait();

        let _progress = self.progress(format!("Connecting to {servers}"), None);
        tracing::debug!(%servers, "Connecting to the cluster");

        let (why, is_refused) = match tokio::time::timeout(self.timeout(), connect).await {
            Ok(Ok(client)) => {
                tracing::debug!(%servers, "Connected to the cluster");
                return Ok(client);
            }
            Ok(Err(error)) => match error.connection_error() {
                Some(cause) if !is_security_failure(cause) => (cause.to_string(), cause.is_refused()),
                Some(_) | None => return Err(error.into()),
            },
            Err(_) => (format!("no response within {}", format_duration(self.timeout())), false),
        };

        let error = Error::new(Exit::CannotConnect, format!("no broker is reachable at {servers}")).why(why);

        // A secured broker accepts the connection, and then closes it.
        if !is_refused && let Some(name) = self.args.connection.disabled_profile() {
            let flag = Options::default().option("--profile", &name);
            return Err(error.hint(format!("-b disables the current profile; if its login is needed, add {flag}")));
        }

        Err(match &connection.origin {
            None if is_refused => error.hint("start a node with `ottla start`, or name a cluster with -b HOST:PORT"),
            None => error.hint("name a cluster with -b HOST:PORT").hint(
                "if this node is secured, add --config with a client's properties, or with its own \
                 ottla-data/security/node.properties",
            ),
            Some(origin) => error.hint(format!("check that the broker is running, and the address in {origin}")),
        })
    }

    /// Returns the error for a topic that does not exist. It suggests the most similar existing name, and the undo if
    /// the topic has been deleted.
    pub(crate) async fn topic_not_found(&self, name: &str) -> Error {
        // Ignore failures, because these requests are needed only for the suggestions.
        let metadata = async { self.admin().await.ok()?.metadata().await.ok() }.await;
        let names = metadata.iter().flat_map(|metadata| &metadata.topics).map(|topic| &topic.name);
        let error = Error::not_found("topic", name, names).kafka(ErrorCode::UnknownTopicOrPartition);

        match Box::pin(self.undo_of_deletion(name)).await {
            Some(command) => error.hint(format!("it was deleted, and the backup can bring it back: {command}")),
            None => error,
        }
    }

    /// Returns the command that brings back the last deleted topic with this name.
    async fn undo_of_deletion(&self, name: &str) -> Option<String> {
        let backup = backup_status(&self.admin().await.ok()?.limited_to(SUGGESTION_TIMEOUT)).await.ok()??;
        let deleted = backup.deleted_topics.iter().find(|topic| topic.name == name)?;
        let flags = self.connection_args().restore_flags(self.connection().ok()?);
        Some(undo_command(name, &deleted.id).render(&flags))
    }

    pub(crate) fn format(&self) -> Format {
        self.args.output.output
    }

    /// Prints a report in the format that the user chose. A closed pipe is ignored, because the command must still
    /// execute the plan that it has printed, or exit with the result of its check.
    pub(crate) fn print(&self, report: &Report) -> Result<()> {
        self.print_to_reader(report).or_else(|error| if error.is_closed_pipe() { Ok(()) } else { Err(error) })
    }

    /// Like `print`, but fails on a closed pipe. Use it in commands that would otherwise never end.
    pub(crate) fn print_to_reader(&self, report: &Report) -> Result<()> {
        // Identify the cluster by its bootstrap address, because fetching the cluster id would cost another request.
        let cluster = self.connection.get().and_then(|it| it.as_ref().ok()).map(Connection::bootstrap);
        let text = report.render(self.format(), cluster, jiff::Timestamp::now());
        self.progress.suspend(|| output::write(&text))?;

        if self.format() == Format::Table
            && let Some(note) = report.empty_note()
        {
            self.note(note);
        }

        if self.format() != Format::Json {
            report.warnings().iter().for_each(|warning| self.warn(warning));
        }

        Ok(())
    }

    /// Prints one line on standard error, unless `--quiet` was given.
    pub(crate) fn note(&self, note: impl AsRef<str>) {
        if !self.args.output.quiet {
            self.progress.suspend(|| write_diagnostic(&printable(note.as_ref())));
        }
    }

    /// Names the cluster that a plan is for, unless the command works without one.
    pub(crate) fn describe_cluster(&self) -> Option<String> {
        let connection = self.connection.get()?.as_ref().ok()?;
        Some(self.args.connection.describe(connection))
    }

    /// Prints [`Self::describe_cluster`] as a note.
    pub(crate) fn note_cluster(&self) {
        if let Some(cluster) = self.describe_cluster() {
            self.note(cluster);
        }
    }

    /// Returns the flags that make a suggested command act on the same cluster.
    pub(crate) fn cluster_flags(&self) -> Result<String> {
        Ok(self.args.connection.flags(self.connection()?))
    }

    /// Returns the text of a suggested command, with the flags that select the same cluster.
    pub(crate) fn command_line(&self, command: &Command) -> String {
        command.render(&self.cluster_flags().unwrap_or_default())
    }

    /// Prints the command that reverses a change.
    pub(crate) fn note_undo(&self, command: &Command) {
        self.note(format!("To undo: {}", self.command_line(command)));
    }

    /// Prints a warning on standard error.
    pub(crate) fn warn(&self, warning: impl AsRef<str>) {
        self.progress.suspend(|| write_diagnostic(&warning_line(warning.as_ref())));
    }

    /// Starts to show the progress of a task, in the mode that the user chose.
    pub(crate) fn progress(&self, label: impl Into<String>, total: Option<u64>) -> Progress {
        let OutputArgs { quiet, verbose, progress, no_progress, .. } = self.args.output;
        // Draw no progress bar with `--verbose`, because log lines would break it up.
        let can_draw_bar = stderr().is_terminal() && !verbose;
        let is_hidden = quiet || no_progress || (progress == ProgressMode::Auto && !can_draw_bar);
        Progress::start(if is_hidden { ProgressMode::None } else { progress }, &self.progress, label.into(), total)
    }

    /// Catches the first Ctrl-C or SIGTERM while the returned `Interrupt` exists. After that signal, the command has at
    /// most `--timeout` to finish before the process exits. `risk` tells the user what may be left undone if that time
    /// runs out.
    pub(crate) fn catch_interrupt(&self, risk: &'static str) -> Interrupt {
        self.signals.catch(risk)
    }

    pub(crate) fn listen_for_signals(&self) -> io::Result<()> {
        self.signals.listen(self.timeout(), self.progress.clone(), self.args.output.quiet)
    }
}
