//! `ottla migrate`.

use std::path::PathBuf;

use clap::{Args, Subcommand};
use ottla_operations::migration::{self, Assessment, Finding, Method, NodeSupport, Severity};

use crate::context::Context;
use crate::error::{Error, Exit, Result};
use crate::help::examples;
use crate::outcome::abbreviate;
use crate::output::Report;

#[derive(Debug, Args)]
pub(crate) struct MigrateArgs {
    #[command(subcommand)]
    command: Command,
}

#[derive(Debug, Subcommand)]
enum Command {
    /// List what blocks a migration of a Kafka cluster to Ottla, what would change, and the steps.
    ///
    /// The command changes nothing. It exits with 10 if Ottla cannot take over the cluster's nodes as they are.
    #[command(after_help = examples(&[
        "ottla migrate check  # exits with 10 if something blocks the migration",
        "ottla migrate check --server-config server.properties -o json  # exits with 10 if the file is not usable",
    ]))]
    Check {
        /// Also check this properties file of a broker or controller. Run the command on that node's machine.
        #[arg(long, value_name = "FILE")]
        server_config: Option<PathBuf>,
    },
}

pub(crate) async fn run(args: MigrateArgs, cx: &Context, support: &dyn NodeSupport) -> Result<()> {
    let Command::Check { server_config } = args.command;
    let (admin, forwarder) = cx.responsive_admins().await?;
    let assessment = migration::check(&admin, &forwarder, support, server_config.as_deref()).await?;
    cx.print(&report(&assessment))?;

    match assessment.plan.method {
        Method::Takeover if assessment.blockers() == 0 => Ok(()),
        Method::Takeover => Err(Error::new(Exit::CheckFailed, "the migration is blocked")
            .hint("solve the blockers, or copy the topics to a new cluster with `ottla mirror run`")),
        Method::Mirror => Err(Error::new(Exit::CheckFailed, "Ottla cannot take over the nodes of this cluster")
            .hint("copy its topics to a new cluster with `ottla mirror run`")),
    }
}

fn report(assessment: &Assessment) -> Report {
    let list = |severity| {
        let findings = assessment.findings.iter().filter(|it| it.severity == severity);
        Vec::from_iter(findings.map(describe))
    };

    let steps = Vec::from_iter((1..).zip(&assessment.plan.steps).map(|(number, step)| format!("  {number}. {step}")));
    let title = match assessment.plan.method {
        Method::Takeover => "Steps, one node at a time (see `ottla docs operate/migrate`)",
        Method::Mirror => "Steps to copy the data instead (see `ottla docs operate/mirror`)",
    };

    let sections = [
        ("Blockers", list(Severity::Blocker), "none"),
        ("Differences", list(Severity::Difference), "none in the settings"),
        (title, steps, "none, because every node runs Ottla"),
    ];

    let report =
        sections.into_iter().fold(Report::new("Migration", [assessment]), |report, (title, lines, if_empty)| {
            if lines.is_empty() {
                report.text(format!("{title}: {if_empty}"))
            } else {
                report.lines([format!("{title}:")].into_iter().chain(lines))
            }
        });

    report.text(
        "Monitoring: Ottla has no JMX, so alerts on kafka_* metrics would never fire again. Before the first step, \
         add the output of `ottla docs deploy/monitoring/kafka-names.yml` to the rules of Prometheus (see \
         `ottla docs reference/monitoring`).",
    )
}

fn describe(Finding { problem, subjects, .. }: &Finding) -> String {
    if subjects.is_empty() { format!("  - {problem}") } else { format!("  - {}: {problem}", abbreviate(subjects)) }
}
