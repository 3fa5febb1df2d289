//! `ottla schema delete`.

use clap::Args;
use ottla_operations::registry::{Deletion, Registry, SubjectVersion};
use serde_json::json;

use super::{EXAMPLE_FILE, EXAMPLE_SUBJECT};
use crate::confirm::Confirm;
use crate::context::Context;
use crate::error::Result;
use crate::help::examples;
use crate::output::{Cell, Report, Table};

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
    let deletion = Deletion::plan(registry, args.subject.clone(), args.permanent).await?;
    let item = json!({ "subject": subject, "versions": deletion.versions, "is_permanent": args.permanent });
    let table = Table::new(["SUBJECT", "VERSIONS"], [[Cell::from(subject), Cell::list(&deletion.versions)]]);
    cx.print(&Report::new("DeletedSchemas", [item]).table(table))?;

    // A registry that the user has named need not belong to the cluster.
    if cx.connection()?.registry().is_some()
        && let Some(url) = registry.pin_server()
    {
        cx.note(format!("Schema registry: {url}"));
    }

    let question = if args.permanent {
        format!("Permanently delete {deletion}? Records that use them may become unreadable.")
    } else {
        format!("Delete {deletion}?")
    };
    if let Some(deletion) = args.confirm.approve(cx, deletion, registry, question).await? {
        deletion.apply(registry).await?;
        cx.note(format!("Deleted {}.", *deletion));
    }

    Ok(())
}
