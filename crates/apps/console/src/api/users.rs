//! The SCRAM users in the cluster's metadata (KIP-554). The equivalent commands prompt for the password.

use ottla_access::scram::{ITERATIONS, ScramMechanism};
use ottla_client::admin;
use ottla_collections::Order as _;
use ottla_operations::access::{
    AdminFiles, Caller, check_new_user, check_user_deletion, logs_in_with_password_of, password_from_line,
};
use ottla_operations::changes::{PasswordChange, UserDeletion};
use ottla_operations::plan::Approved;
use schemars::JsonSchema;
use serde::{Deserialize, Serialize};
use serde_json::{Value, json};

use super::acls::Warnings;
use super::{ApiError, Backend, Change, Code, Command, List, Needs as _, NoQuery, Result, Routes, User};

const PERMISSION: &str = "ALTER on the cluster";

pub(super) fn routes(routes: &mut Routes) {
    routes.report("users", "Lists the users that have SCRAM credentials", list);
    routes.change::<CreateUser>("users/create", "Creates a user");
    routes.change::<SetPassword>("users/set-password", "Changes a user's password");
    routes.change::<DeleteUser>("users/delete", "Deletes a user, but not its ACLs and quotas");
}

#[derive(Serialize, JsonSchema)]
struct ScramUser {
    name: String,
    mechanisms: Vec<&'static str>,
}

async fn list(user: User, _: NoQuery) -> Result<List<ScramUser>> {
    let mut users = user.admin().describe_users(&[]).await.needs("DESCRIBE on the cluster")?;
    users.order_by(|a, b| a.name.cmp(&b.name));

    let users = users.into_iter().map(|user| ScramUser {
        name: user.name,
        mechanisms: user.credentials.iter().map(|(mechanism, _)| mechanism.name()).collect(),
    });
    Ok(users.collect())
}

async fn find(user: &User, name: &str) -> Result<admin::ScramUser> {
    let found = user.admin().describe_users(&[]).await?.into_iter().find(|it| it.name == name);
    found.ok_or_else(|| ApiError::new(Code::NotFound, format!("user \"{name}\" does not exist")))
}

#[derive(Deserialize, JsonSchema)]
#[serde(deny_unknown_fields)]
struct Credentials {
    name: String,
    password: String,
}

impl Credentials {
    fn examples() -> Vec<Value> {
        vec![json!({ "name": "alice", "password": "correct horse" })]
    }

    fn check_password(&self) -> Result<()> {
        if password_from_line(&self.password)? != self.password {
            return Err(ApiError::invalid("the password ends with a line break"));
        }
        Ok(())
    }
}

#[derive(Deserialize, JsonSchema)]
struct CreateUser(Credentials);

impl Change for CreateUser {
    type Plan = PasswordChange;
    type Output = ();

    fn examples() -> Vec<Value> {
        Credentials::examples()
    }

    fn command(&self) -> Command {
        Command::new("user create").arg(&self.0.name)
    }

    fn permission(&self) -> String {
        PERMISSION.to_owned()
    }

    async fn plan(&self, user: &User) -> Result<(Self::Plan, Self::Output)> {
        let name = &self.0.name;
        if user.admin().describe_users(&[]).await?.iter().any(|it| it.name == *name) {
            return Err(ApiError::new(Code::Conflict, format!("user \"{name}\" already exists")));
        }

        check_new_user(name)?;
        self.0.check_password()?;

        let user = admin::ScramUser { name: name.clone(), credentials: Vec::new() };
        Ok((PasswordChange { user, mechanisms: ScramMechanism::ALL.to_vec(), iterations: *ITERATIONS.start() }, ()))
    }

    async fn apply(self, user: &User, plan: Approved<Self::Plan>, (): Self::Output) -> Result<Self::Output> {
        Ok(plan.apply(user.admin(), &self.0.password).await?)
    }
}

#[derive(Deserialize, JsonSchema)]
struct SetPassword(Credentials);

impl Change for SetPassword {
    type Plan = PasswordChange;
    type Output = Warnings;

    fn examples() -> Vec<Value> {
        Credentials::examples()
    }

    fn command(&self) -> Command {
        Command::new("user password").arg(&self.0.name)
    }

    fn confirmation(&self) -> Option<&str> {
        Some(&self.0.name)
    }

    fn permission(&self) -> String {
        PERMISSION.to_owned()
    }

    async fn plan(&self, user: &User) -> Result<(Self::Plan, Self::Output)> {
        let name = &self.0.name;
        let existing = find(user, name).await?;
        self.0.check_password()?;

        let files = AdminFiles::find(user.admin(), name, truststore(user)).await;
        let warnings = files.map(|files| files.describe()).into_iter().chain(warn_if_own(user, name)).collect();

        let mechanisms = existing.credentials.iter().map(|(mechanism, _)| *mechanism).collect();
        let iterations = existing.credentials.iter().map(|(_, count)| *count).fold(*ITERATIONS.start(), u32::max);
        Ok((PasswordChange { user: existing, mechanisms, iterations }, Warnings { warnings }))
    }

    async fn apply(self, user: &User, plan: Approved<Self::Plan>, _: Self::Output) -> Result<Self::Output> {
        let Credentials { name, password } = &self.0;
        let files = AdminFiles::find(user.admin(), name, truststore(user)).await;
        plan.apply(user.admin(), password).await?;

        let mut warnings = files.map(|files| files.update(password)).unwrap_or_default();
        warnings.extend(warn_if_own(user, name));
        Ok(Warnings { warnings })
    }
}

fn warn_if_own(user: &User, name: &str) -> Option<String> {
    let step = if user.node().is_some() { "sign in again" } else { "restart `ottla console`" };
    logs_in_with_password_of(user.admin(), name)
        .then(|| format!("this is your own password, so you have to {step} with the new one"))
}

/// Returns the file with the authority that the console trusts.
fn truststore(user: &User) -> Option<&str> {
    const KEY: &str = "ssl.truststore.location";

    let path = match &user.api.backend {
        Backend::Node(node) => node.config.properties.get(KEY),
        Backend::Remote(remote) => remote.properties.get(KEY),
    };
    path.map(String::as_str)
}

#[derive(Deserialize, JsonSchema)]
#[serde(deny_unknown_fields)]
struct DeleteUser {
    name: String,
}

impl Change for DeleteUser {
    type Plan = UserDeletion;
    type Output = ();

    fn examples() -> Vec<Value> {
        vec![json!({ "name": "Pat O'Brien" })]
    }

    fn command(&self) -> Command {
        Command::new("user delete").arg(&self.name)
    }

    fn confirmation(&self) -> Option<&str> {
        Some(&self.name)
    }

    fn permission(&self) -> String {
        PERMISSION.to_owned()
    }

    async fn plan(&self, user: &User) -> Result<(Self::Plan, Self::Output)> {
        let existing = find(user, &self.name).await?;
        let caller = Box::pin(Caller::read(user.admin())).await?;
        check_user_deletion(user.admin(), &caller, &self.name)?;
        Ok((UserDeletion(existing), ()))
    }

    async fn apply(self, user: &User, plan: Approved<Self::Plan>, (): Self::Output) -> Result<Self::Output> {
        Ok(plan.apply(user.admin()).await?)
    }
}
