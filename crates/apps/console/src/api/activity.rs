//! Who uses the cluster, and what has happened in it.

use ottla_operations::activity::{self, ClientListing, ClientQuery, EventQuery, Timeline};

use super::{Needs as _, Result, Routes, User};

pub(super) fn routes(routes: &mut Routes) {
    routes.report("clients", "Lists the clients of all brokers", clients);
    routes.report("events", "Lists incidents, with their events and causes", events);
}

async fn clients(user: User, query: ClientQuery) -> Result<ClientListing> {
    Ok(activity::clients(user.admin(), &query, &user.session.clients.flags).await?)
}

async fn events(user: User, query: EventQuery) -> Result<Timeline> {
    activity::timeline(user.admin(), &query).await.needs("DESCRIBE on the cluster")
}
