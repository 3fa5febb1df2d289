//! What the commands that can remove access have in common.

use ottla_operations::access::Caller;

use crate::connection::connector;
use crate::context::Context;
use crate::error::{Error, Result};

/// Finds out as whom the brokers see this command.
pub(crate) async fn caller(cx: &Context) -> Result<Caller> {
    let admin = cx.admin().await?;
    let connector = connector(&cx.connection()?.effective())?;
    let caller = Box::pin(Caller::read(&admin, &connector)).await;
    caller.map_err(|error| Error::from(error).context("cannot read the permissions of this command"))
}
