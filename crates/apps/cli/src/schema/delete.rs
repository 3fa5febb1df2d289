//! `ottla schema delete`.

use clap::Args;
use ottla_operations::registry::{Registry, SubjectVersion, Version, escape, if_found};
use serde::de::IgnoredAny;
use serde_json::json;

use super::{EXAMPLE_FILE, EXAMPLE_SUBJECT};
use crate::confirm::Confirm;
use crate::context::Context;
use crate::error::{Error, Exit, Result};
use crate::help::examples;
use crate::output::{Cell, Report, Table};
use crate::units::plural;

#[derive(Debug, Args)]
#[command(after_help = examples(&[
    EXAMPLE_FILE,
    EXAMPLE_SUBJECT,
    "ottla schema delete orders-value --dry-run",
    "ottla schema delete orders-value:1 --yes",
    "ottla schema delete orders-value --permanent --yes",
]))]
pub(super) struct DeleteArgs {
    /// The subject. Without a version, all its versions are deleted.
    #[arg(value_name = "SUBJECT[:VERSION]")]
    subject: SubjectVersion,
    /// Also remove the ids that no other version uses. Records with those ids can no longer be decoded.
    #[arg(long)]
    permanent: bool,
    #[command(flatten)]
    confirm: Confirm,
}

pub(super) async fn run(args: DeleteArgs, registry: &mut Registry, cx: &Context) -> Result<()> {
    let subject = &args.subject.subject;
    let live = if_found(registry.versions(subject).await)?.unwrap_or_default();
    let versions = select(&args, &live, registry).await?;
    let item = json!({ "subject": subject, "versions": versions, "is_permanent": args.permanent });
    let table = Table::new(["SUBJECT", "VERSIONS"], [[Cell::from(subject), Cell::list(&versions)]]);
    cx.print(&Report::new("DeletedSchemas", [item]).table(table))?;
    let what = format!("{} of {subject}", plural(versions.len(), "version"));
    let question = if args.permanent {
        format!("Permanently delete {what}? Records that use them may become unreadable.")
    } else {
        format!("Delete {what}?")
    };
    if !args.confirm.ask(cx, question)? {
        return Ok(());
    }
    // Send the version number, because `latest` may mean another version by the time of the request.
    let version = args.subject.version.and(versions.first()).map(|number| format!("/versions/{number}"));
    let path = format!("/subjects/{}{}", escape(subject), version.unwrap_or_default());
    // Soft-delete the live versions first, because the registry permanently deletes only soft-deleted versions.
    if versions.iter().any(|number| live.contains(number)) {
        registry.delete::<IgnoredAny>(&path).await.map_err(|error| error.context(format!("cannot delete {what}")))?;
    }
    if args.permanent {
        let deleted = registry.delete::<IgnoredAny>(&format!("{path}?permanent=true")).await;
        deleted.map_err(|error| error.context(format!("soft-deleted {what}, but the permanent deletion failed")))?;
    }
    cx.note(format!("Deleted {what}."));
    Ok(())
}

/// Returns the versions to delete. The list is never empty. Soft-deleted versions are included only with `--permanent`.
async fn select(args: &DeleteArgs, live: &[i32], registry: &mut Registry) -> Result<Vec<i32>> {
    let SubjectVersion { subject, version } = &args.subject;
    let mut versions = live.to_vec();
    if args.permanent {
        let all = registry.get::<Vec<i32>>(&format!("/subjects/{}/versions?deleted=true", escape(subject))).await;
        versions = if_found(all)?.unwrap_or_default();
    }
    versions.retain(|number| match version {
        None => true,
        Some(Version::Latest) => live.last() == Some(number),
        Some(Version::Number(selected)) => selected == number,
    });
    if versions.is_empty() {
        let missing = version.map_or_else(|| "versions".to_owned(), |version| format!("version {version}"));
        return Err(Error::new(Exit::NotFound, format!("subject \"{subject}\" has no {missing}")));
    }
    Ok(versions)
}
