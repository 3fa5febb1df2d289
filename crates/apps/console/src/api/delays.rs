//! The endpoint with which a page explains why another of its requests is still pending.

use ottla_access::acl::Operation;
use ottla_operations::responsive;
use schemars::JsonSchema;
use serde::Serialize;

use super::{NoQuery, Routes, User};

/// What can keep a request waiting.
#[derive(Serialize, JsonSchema)]
struct Delays {
    /// Such as "broker 2 is slow". Empty if the cluster responds promptly.
    causes: Vec<String>,
}

pub(super) fn routes(routes: &mut Routes) {
    routes.get("delays", "Names the parts of the cluster that are slow or missing", async |user: User, _: NoQuery| {
        let for_controller = user.may_on_cluster(Operation::Describe).then(|| user.forwarder());
        Ok(Delays { causes: responsive::delays(&user.session.probe_admin, user.admin(), for_controller).await })
    });
}
