//! Changes users, ACLs and quotas.

use ottla_client::access::acl::Acl;
use ottla_client::access::quota::{QuotaEntity, QuotaKey, Quotas};
use ottla_client::access::scram::ScramMechanism;
use ottla_client::admin::ScramUser;
use ottla_client::{Admin, Error, Result};

use crate::access::{Caller, review_acl_change};
use crate::acls::exactly;
use crate::failure::{self, Rejection};
use crate::plan::{Approved, ChangePlan, Facts};

/// Creates a user, or changes its password. It does not hold the password, because a plan may be kept for long.
#[derive(Debug)]
pub struct PasswordChange {
    /// The user before the change. A new one has no credentials.
    pub user: ScramUser,
    /// The mechanisms that get the password.
    pub mechanisms: Vec<ScramMechanism>,
    /// How often it is hashed.
    pub iterations: u32,
}

impl ChangePlan for PasswordChange {
    type Client = Admin;
    type Error = Error;

    async fn check_facts(&self, admin: &mut Admin, facts: &mut Facts) -> Result<()> {
        require_same_user(admin, &self.user, facts).await
    }
}

impl Approved<PasswordChange> {
    /// Sets the password.
    ///
    /// # Errors
    /// See [`Admin::set_password`].
    pub async fn apply(self, admin: &Admin, password: &str) -> Result<()> {
        admin.set_password(&self.user.name, &self.mechanisms, password, self.iterations).await
    }
}

/// Deletes a user's credentials.
#[derive(Debug)]
pub struct UserDeletion(pub ScramUser);

impl ChangePlan for UserDeletion {
    type Client = Admin;
    type Error = Error;

    async fn check_facts(&self, admin: &mut Admin, facts: &mut Facts) -> Result<()> {
        require_same_user(admin, &self.0, facts).await
    }
}

impl Approved<UserDeletion> {
    /// Deletes the credentials.
    ///
    /// # Errors
    /// Stops at the first that cannot be deleted.
    pub async fn apply(self, admin: &Admin) -> Result<()> {
        let Self(UserDeletion(user)) = self;
        for (mechanism, _) in user.credentials {
            admin.delete_credential(&user.name, mechanism).await?;
        }
        Ok(())
    }
}

async fn require_same_user(admin: &Admin, user: &ScramUser, facts: &mut Facts) -> Result<()> {
    let name = &user.name;
    let current = admin.describe_users(&[]).await?.into_iter().find(|it| it.name == *name);
    let credentials = current.map(|it| it.credentials).unwrap_or_default();

    facts.require(credentials == user.credentials, || match (&user.credentials[..], &credentials[..]) {
        ([], _) => format!("user {name} has been created"),
        (_, []) => format!("user {name} has been deleted"),
        _ => format!("the credentials of user {name} have changed"),
    });
    Ok(())
}

/// Adds or removes exactly these ACLs.
#[derive(Debug)]
pub struct AclEdit {
    added: Vec<Acl>,
    removed: Vec<Acl>,
    /// Who loses access, and which ACLs will not do what they seem to.
    pub warnings: Vec<String>,
}

impl AclEdit {
    /// Reviews the change.
    ///
    /// # Errors
    /// The caller could not undo it.
    pub fn plan(caller: &Caller, added: Vec<Acl>, removed: Vec<Acl>) -> Result<Self, Rejection> {
        let warnings = review_acl_change(caller, &added, &removed)?;
        Ok(Self { added, removed, warnings })
    }
}

impl ChangePlan for AclEdit {
    type Client = Admin;
    type Error = failure::Error;

    async fn check_facts(&self, admin: &mut Admin, facts: &mut Facts) -> Result<(), failure::Error> {
        let caller = Box::pin(Caller::read(admin)).await?;
        if let Some(current) = caller.acls() {
            for acl in &self.removed {
                facts.require(current.contains(acl), || format!("the ACL \"{acl}\" has been removed"));
            }
        }

        let review = review_acl_change(&caller, &self.added, &self.removed);
        let is_same = review.is_ok_and(|warnings| warnings == self.warnings);
        facts.require(is_same, || "other ACLs have changed the effect of this change".to_owned());
        Ok(())
    }
}

impl Approved<AclEdit> {
    /// Changes the ACLs, and returns those that it has removed.
    ///
    /// # Errors
    /// Fails without ALTER on the cluster.
    pub async fn apply(self, admin: &Admin) -> Result<Vec<Acl>> {
        if !self.added.is_empty() {
            admin.create_acls(&self.added).await?;
        }
        if self.removed.is_empty() {
            return Ok(Vec::new());
        }

        let filters = Vec::from_iter(self.removed.iter().map(exactly));
        admin.delete_acls(&filters).await
    }
}

/// Sets and removes quotas of one entity.
#[derive(Debug)]
pub struct QuotaEdit {
    entity: QuotaEntity,
    values: Vec<(QuotaKey, Option<f64>)>,
    old_values: Vec<(QuotaKey, Option<f64>)>,
}

impl QuotaEdit {
    /// Plans to set `values`, where `None` removes a quota. `entity` must be spelled as it is in `before`.
    #[must_use]
    pub fn new(entity: QuotaEntity, values: Vec<(QuotaKey, Option<f64>)>, before: &Quotas) -> Self {
        let old_values = values.iter().map(|(key, _)| (*key, before.get(&entity, key.name()))).collect();
        Self { entity, values, old_values }
    }
}

impl ChangePlan for QuotaEdit {
    type Client = Admin;
    type Error = Error;

    async fn check_facts(&self, admin: &mut Admin, facts: &mut Facts) -> Result<()> {
        let current = admin.describe_quotas().await?;
        for (key, old_value) in &self.old_values {
            let is_same = current.get(&self.entity, key.name()) == *old_value;
            facts.require(is_same, || format!("{} of {} has changed", key.name(), self.entity));
        }
        Ok(())
    }
}

impl Approved<QuotaEdit> {
    /// Changes the quotas.
    ///
    /// # Errors
    /// See [`alter_quotas`](ottla_client::admin::AdminCalls::alter_quotas).
    pub async fn apply(&self, admin: &Admin) -> Result<()> {
        admin.alter_quotas(&self.entity, &self.values).await
    }
}
