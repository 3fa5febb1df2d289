//! `ottla schema register` and `check`, and the explanation of an incompatible schema.

use std::path::PathBuf;

use clap::Args;
use clap::builder::NonEmptyStringValueParser;
use ottla_operations::changes::NewVersion;
use ottla_operations::plan::Approved;
use ottla_operations::registry::{
    Definition, ErrorKind, Incompatibility, Normalize, Registry, SubjectVersion, Verdict, if_found,
};
use ottla_operations::shell::Command;
use serde::Serialize;

use super::file::FileOptions;
use super::{EXAMPLE_FILE, EXAMPLE_SUBJECT, inspect};
use crate::context::Context;
use crate::error::{Error, Exit, Result};
use crate::help::examples;
use crate::output::{Cell, Report, Table};
use crate::terminal::Format;

const INCOMPATIBLE: &str = "INCOMPATIBLE_SCHEMA";

#[derive(Debug, Args)]
#[command(after_help = examples(&[
    EXAMPLE_FILE,
    EXAMPLE_SUBJECT,
    r#"echo '["null", "Order"]' | ottla schema register - --format avro -s refunds-value -r Order=orders-value:1"#,
]))]
pub(super) struct RegisterArgs {
    /// The subject. Serializers use TOPIC-value and TOPIC-key by default.
    #[arg(short, long, value_parser = NonEmptyStringValueParser::new())]
    subject: String,
    #[command(flatten)]
    candidate: Candidate,
}

#[derive(Debug, Args)]
#[command(after_help = examples(&[
    EXAMPLE_FILE,
    EXAMPLE_SUBJECT,
    "ottla schema check order.avsc --subject orders-value",
    r#"echo '"string"' | ottla schema check - --format avro -s orders-value:1  # exits with 10 if incompatible"#,
]))]
pub(super) struct CheckArgs {
    /// The subject. Without a version, its compatibility level determines which versions are compared.
    #[arg(short, long, value_name = "SUBJECT[:VERSION]")]
    subject: SubjectVersion,
    #[command(flatten)]
    candidate: Candidate,
}

#[derive(Debug, Args)]
struct Candidate {
    /// The schema's file, or - for standard input.
    file: PathBuf,
    #[command(flatten)]
    options: FileOptions,
    /// Sort the parts of the schema whose order has no meaning, so that equivalent schemas share an id.
    #[arg(long)]
    normalize: bool,
}

impl Candidate {
    async fn load(&self, registry: &mut Registry) -> Result<(Definition, Normalize)> {
        let normalize = if self.normalize { Normalize::Yes } else { Normalize::AsConfigured };
        Ok((self.options.load(&self.file, registry).await?, normalize))
    }
}

#[derive(Debug, Serialize)]
struct Checked<'a> {
    subject: &'a str,
    #[serde(flatten)]
    verdict: &'a Verdict,
}

pub(super) async fn register(args: RegisterArgs, registry: &mut Registry, cx: &Context) -> Result<()> {
    let (schema, normalize) = args.candidate.load(registry).await?;
    if args.subject.trim() != args.subject {
        cx.warn(format!("the subject \"{}\" starts or ends with a space, which is part of its name", args.subject));
    }

    let id = register_or_explain(&args.subject, &schema, normalize, registry, cx).await?;
    // Look the schema up after registering it, because older registries return only the id.
    let entry = registry.look_up(&args.subject, &schema, normalize).await;
    let entries = [entry.map_err(|error| error.context(format!("the schema has id {id}, but cannot be read back")))?];
    cx.print(&inspect::report(&entries).table(inspect::table(&entries)))
}

pub(super) async fn check(args: CheckArgs, registry: &mut Registry, cx: &Context) -> Result<()> {
    let (schema, normalize) = args.candidate.load(registry).await?;
    let subject = &args.subject.subject;

    let verdict = registry.check(&args.subject, &schema, normalize).await;
    let verdict = verdict.map_err(|error| error.context(format!("cannot check against subject \"{subject}\"")))?;
    let report = verdict_report(subject, &verdict, cx);
    if !verdict.is_compatible {
        cx.print(&report)?;
        return Err(incompatible(subject));
    }

    // Warn if the subject has no versions. Otherwise a mistyped subject would silently pass every check.
    let is_new = if_found(registry.versions(subject).await)?.is_none();
    let warning = is_new.then(|| format!("subject \"{subject}\" has no versions, so any valid schema is compatible"));
    cx.print(&report.text(format!("The schema is compatible with {subject}.")).with_warnings(warning))
}

/// Registers a schema and returns its id. If the schema is incompatible, prints the reasons before it fails.
pub(crate) async fn register_or_explain(
    subject: &str,
    schema: &Definition,
    normalize: Normalize,
    registry: &mut Registry,
    cx: &Context,
) -> Result<i32> {
    let plan = NewVersion { subject: subject.to_owned(), schema: schema.clone(), normalize, previewed: None };
    let rejection = match Approved::without_review(plan).apply(registry).await {
        Err(error) if error.kind == ErrorKind::Incompatible => Error::from(error),
        result => return Ok(result?),
    };

    match registry.check(&SubjectVersion { subject: subject.to_owned(), version: None }, schema, normalize).await {
        Ok(verdict) if !verdict.is_compatible => {
            cx.print(&verdict_report(subject, &verdict, cx))?;
            Err(incompatible(subject))
        }
        // The subject has changed in the meantime, or the registry has failed. Fall back to the original rejection,
        // which also states the reasons.
        Ok(_) | Err(_) => Err(rejection.code(INCOMPATIBLE)),
    }
}

/// Adds a section for each incompatibility. For the output formats that print only a table, adds one table instead.
pub(super) fn explain(report: Report, incompatibilities: &[Incompatibility], cx: &Context) -> Report {
    const HEADER: [&str; 8] = ["PATH", "RULE", "DIRECTION", "VERSION", "PROBLEM", "OLD", "NEW", "FIX"];
    const LABELS: [&str; 8] = ["Path", "Rule", "Direction", "Old version", "Problem", "Old", "New", "Fix"];

    let rows = incompatibilities.iter().map(|incompatibility| {
        [
            Cell::from(&incompatibility.path).bad(),
            Cell::from(&incompatibility.rule),
            Cell::from(&incompatibility.direction),
            Cell::from(incompatibility.version),
            Cell::from(&incompatibility.description),
            Cell::from(incompatibility.old.as_deref().unwrap_or("absent")),
            Cell::from(incompatibility.new.as_deref().unwrap_or("absent")),
            Cell::from(&incompatibility.fix),
        ]
    });

    if cx.format() == Format::Table {
        rows.fold(report, |report, row| report.fields(LABELS.into_iter().zip(row)))
    } else {
        report.table(Table::new(HEADER, rows))
    }
}

fn verdict_report(subject: &str, verdict: &Verdict, cx: &Context) -> Report {
    let report = Report::new("SchemaCheck", [Checked { subject, verdict }]);
    if verdict.incompatibilities.is_empty() && !verdict.messages.is_empty() {
        return report.table(Table::new(["MESSAGE"], verdict.messages.iter().map(|message| [Cell::from(message)])));
    }
    explain(report, &verdict.incompatibilities, cx)
}

fn incompatible(subject: &str) -> Error {
    Error::new(Exit::CheckFailed, format!("the schema is incompatible with subject \"{subject}\""))
        .code(INCOMPATIBLE)
        .hint(format!("change the schema, or the level that `{}` shows", Command::new("schema config").arg(subject)))
}
