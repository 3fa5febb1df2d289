//! Plans the users, quotas and ACLs.

use ottla_client::access::Principal;
use ottla_client::access::acl::{Acl, CLUSTER_NAME, Operation, PatternType, Permission, ResourceType, WILDCARD};
use ottla_client::access::quota::{EntityName, QuotaEntity, QuotaKey};
use ottla_client::access::scram::{ITERATIONS, ScramMechanism};
use ottla_client::admin::ScramUser;
use ottla_client::{Admin, ConnectionFailure};
use ottla_collections::{OrdMap, OrdSet, Order as _};

use super::error::{Cause, Error, Result};
use super::file::{ClusterFile, DEFAULT_ENTITY, Grant, Quota, User};
use super::located::Located;
use super::plan::{Action, Plan};
use super::scope::{Kind, Scopes};
use crate::access::{
    AclChange, Resource, check_acl_names, check_acl_terms, check_new_user, check_user_length, password_from_line,
};
use crate::acls::{self, parse_principal, spelling};
use crate::failure::{Failure, Rejection};
use crate::quotas::parse_limit;
use crate::text::abbreviate;

/// What the diff shows in place of a password.
const HIDDEN: &str = "(hidden)";

/// A controller changes at most 10,000 ACLs for one request, and handles nothing else meanwhile.
const ACLS_PER_REQUEST: usize = 1_000;
/// A controller compares each filter of a deletion with all ACLs. This is half of what Ottla's allows for one request,
/// which leaves room for the ACLs that others add.
const COMPARISONS_PER_REQUEST: usize = 5_000_000;

/// What to do with the password of a user that exists. The cluster does not reveal even its hash.
#[allow(missing_debug_implementations, reason = "the properties can include a password")]
pub enum Passwords {
    /// Log in with it, over a connection with these properties and this mechanism, and replace it if that fails.
    Verify(Vec<(String, String)>, ScramMechanism),
    /// Set it without comparing it.
    Replace,
    /// Leave it as it is.
    Keep,
}

/// How the declared password of an existing user relates to its current one.
enum Password {
    Same,
    Different,
    Unknown,
    /// It is replaced in any case.
    Reset,
}

impl Passwords {
    async fn compare(&self, user: &ScramUser, password: &str) -> Result<Password> {
        match self {
            Self::Replace => Ok(Password::Reset),
            Self::Verify(properties, mechanism) if user.credentials.iter().any(|(it, _)| it == mechanism) => {
                let login = [("sasl.username", user.name.as_str()), ("sasl.password", password)];
                match Admin::builder("").set_all(properties.clone()).set_all(login).connect().await {
                    Ok(_) => Ok(Password::Same),
                    Err(error)
                        if error
                            .connection_error()
                            .is_some_and(|it| it.failure == ConnectionFailure::Authentication) =>
                    {
                        Ok(Password::Different)
                    }
                    Err(error) => Err(error.into()),
                }
            }
            Self::Verify(..) | Self::Keep => Ok(Password::Unknown),
        }
    }
}

impl Plan<'_> {
    pub(super) async fn add_users(
        &mut self,
        file: &ClusterFile,
        admin: &Admin,
        scopes: &Scopes,
        passwords: &Passwords,
    ) -> Result<()> {
        let Some(users) = &file.users else { return Ok(()) };
        let existing = admin.describe_users(&[]).await.map_err(|error| self.failed(None, "list the users", error))?;
        let mut undeclared = OrdMap::from_iter(existing.into_iter().map(|user| (user.name.clone(), user)));

        let mut unverified = Vec::new();
        for user in users {
            let name = &user.name;
            check_user_length(name).map_err(|rejection| self.invalid(user.line, rejection))?;
            self.declare(user, format!("the user \"{name}\""))?;

            let task = format!("set the password of \"{name}\"");
            let password = self.read_password(user).map_err(|error| self.failed(user.line, &task, error))?;
            let (credentials, password) = match (undeclared.remove(name), password) {
                (Some(_), None) => continue,
                (None, None) => {
                    let problem = format!("the new user \"{name}\" needs `password_env` or `password_file`");
                    return Err(self.invalid(user.line, problem));
                }
                (None, Some(password)) => {
                    self.confirm_odd_name(check_new_user(name));
                    self.show("user", name, None, [None, Some("SCRAM".to_owned())]);
                    (ScramMechanism::ALL.iter().map(|it| (*it, *ITERATIONS.start())).collect(), password)
                }
                (Some(current), Some(password)) => {
                    match passwords.compare(&current, &password).await? {
                        Password::Same => continue,
                        Password::Unknown => {
                            unverified.push(name);
                            continue;
                        }
                        Password::Different => self.check_rotation(user, &task),
                        Password::Reset => {}
                    }

                    self.risks.push(format!("the clients of {name} can log in only with the declared password"));
                    self.show("user", name, Some("password"), [Some(HIDDEN.to_owned()), Some(HIDDEN.to_owned())]);
                    (current.credentials, password)
                }
            };

            let action = Action::SetPassword { user: ScramUser { name: name.clone(), credentials }, password };
            self.push(user.line, task, action);
        }

        if !unverified.is_empty() {
            let names = abbreviate(&unverified);
            self.warnings.push(format!(
                "the passwords of {names} can be compared only over a SCRAM login; --reset-passwords sets them anyway"
            ));
        }

        for user in undeclared.into_values() {
            if scopes.contains(Kind::Users, &user.name) {
                self.prune_user(user);
            }
        }

        Ok(())
    }

    /// Rejects a new password for the caller or a super user, which a wrong variable would lock out.
    fn check_rotation(&mut self, user: &Located<User>, task: &str) {
        let Some(reason) = self.protection(&user.name) else { return self.require_known_super_users(user.line, task) };
        let rejection = Rejection::new(Failure::Unsafe, format!("it differs from the current one, and {reason}"))
            .hint("if you mean to change it, pass --reset-passwords");
        self.lockouts.push(self.failed(user.line, task, Cause::Lockout(rejection)));
    }

    /// An export must be able to copy such a name to another cluster, so it only needs a confirmation here.
    fn confirm_odd_name(&mut self, checked: Result<(), Rejection>) {
        if let Err(rejection) = checked
            && !self.risks.contains(&rejection.to_string())
        {
            self.risks.push(rejection.to_string());
        }
    }

    fn prune_user(&mut self, user: ScramUser) {
        let name = &user.name;
        if let Some(reason) = self.protection(name) {
            self.warnings.push(format!("the credentials of {name} are kept, because {reason}"));
            return;
        }

        let task = format!("delete the user \"{name}\"");
        self.require_known_super_users(None, &task);
        self.show("user", name, None, [Some("SCRAM".to_owned()), None]);
        self.push(None, task, Action::DeleteUser(user));
    }

    fn read_password(&mut self, user: &Located<User>) -> Result<Option<String>> {
        let text = match (&user.password_env, &user.password_file) {
            _ if user.name.is_empty() => return Err(Error::invalid("the name is empty")),
            (None, None) => return Ok(None),
            (Some(name), None) => std::env::var(name).map_err(|error| Error::invalid(format!("{name}: {error}")))?,
            (None, Some(path)) => {
                let path = self.resolve(path);
                self.input.read_file(&path)?
            }
            (Some(_), Some(_)) => return Err(Error::invalid("a user has either `password_env` or `password_file`")),
        };
        Ok(Some(password_from_line(&text)?))
    }

    pub(super) async fn add_quotas(&mut self, file: &ClusterFile, admin: &Admin, scopes: &Scopes) -> Result<()> {
        let Some(quotas) = &file.quotas else { return Ok(()) };
        let current = admin.describe_quotas().await.map_err(|error| self.failed(None, "list the quotas", error))?;
        let mut extra = current.clone();
        let mut changes = Vec::new();
        for quota in quotas {
            let entity = current.as_stored(quota.entity());
            if entity.parts().next().is_none() {
                return Err(self.invalid(quota.line, "a quota needs `user`, `client_id` or `ip`"));
            }

            self.declare(quota, format!("the quota of {entity}"))?;
            let mut values = Vec::new();
            for (name, limit) in &quota.limits {
                let (key, value) = parse_limit(name, &limit.0).map_err(|why| self.invalid(limit.line, why))?;
                extra.set(entity.clone(), key.name(), None);
                if current.get(&entity, key.name()) != Some(value) {
                    values.push((key, Some(value)));
                }
            }

            changes.push((quota.line, entity, values));
        }
        for (entity, values) in extra.iter() {
            // An entity is named by its first part, and only `*` matches a default.
            let name = entity.parts().next().and_then(|(_, name)| name.to_wire()).unwrap_or_default();
            if scopes.contains(Kind::Quotas, &name) {
                let keys = values.keys().filter_map(|name| QuotaKey::from_name(name));
                changes.push((None, entity.clone(), keys.map(|key| (key, None)).collect()));
            }
        }

        let mut planned = current.clone();
        for (line, entity, values) in changes.into_iter().filter(|(.., values)| !values.is_empty()) {
            let task = format!("change the quotas of {entity}");
            admin.validate_quotas(&entity, &values).await.map_err(|error| self.failed(line, &task, error))?;

            for (key, value) in &values {
                planned.set(entity.clone(), key.name(), *value);
                let shown =
                    [current.get(&entity, key.name()), *value].map(|limit| limit.map(|number| number.to_string()));
                self.show("quota", &entity.to_string(), Some(key.name()), shown);
            }

            self.push(line, task, Action::AlterQuotas { entity, values });
        }

        self.check_quota_change(&current, &planned, &admin.config().client.client_id);
        Ok(())
    }

    pub(super) async fn add_acls(&mut self, file: &ClusterFile, admin: &Admin, scopes: &Scopes) -> Result<()> {
        let Some(grants) = file.acls.as_ref().filter(|it| !it.is_empty() || scopes.has(Kind::Acls)) else {
            return Ok(());
        };
        let line = grants.first().and_then(|it| it.line);
        let current = acls::list(admin, None).await.map_err(|error| self.failed(line, "list the ACLs", error))?;
        let current = OrdSet::from_iter(current);
        let mut declared = OrdSet::new();
        for grant in grants {
            for acl in grant.acls().map_err(|why| self.invalid(grant.line, why))? {
                if !current.contains(&acl) {
                    check_new(&acl).map_err(|why| self.invalid(grant.line, why))?;
                    self.confirm_odd_name(check_acl_names(&acl));
                }
                declared.insert(acl);
            }
        }

        let most_acls = current.union(&declared).count();
        let mut missing = Vec::from_iter(declared.difference(&current).cloned());
        let mut extra = Vec::from_iter(current.difference(&declared).cloned());
        extra.retain(|acl| scopes.contains_acls_of(&acl.principal));
        self.keep_own_acls(&mut extra);
        self.check_acl_change(&AclChange::new(&Vec::from_iter(current), &missing, &extra));

        // The change takes several requests, and can end after any ACL. It must not lock out the caller by then: the
        // ACLs of others can end its access by default. Nor may an ACL allow what a missing denial forbids.
        let is_on_cluster = |acl: &Acl| acl.resource_type == ResourceType::Cluster;
        let is_denial = |acl: &Acl| acl.permission == Permission::Deny;
        missing.order_by_key(|acl| (!self.is_caller(&acl.principal), !is_on_cluster(acl), !is_denial(acl)));
        extra.order_by_key(|acl| (is_on_cluster(acl), is_denial(acl)));

        for acl in &missing {
            self.show("acl", &acl.principal, Some(&describe_resource(acl)), [None, Some(describe_access(acl))]);
        }
        for acl in &extra {
            self.show("acl", &acl.principal, Some(&describe_resource(acl)), [Some(describe_access(acl)), None]);
        }

        for acls in missing.chunks(ACLS_PER_REQUEST) {
            self.push(line, "create the ACLs".to_owned(), Action::CreateAcls(acls.to_vec()));
        }
        for acls in extra.chunks(deletions_per_request(most_acls)) {
            self.push(None, "delete the ACLs".to_owned(), Action::DeleteAcls(acls.to_vec()));
        }
        Ok(())
    }
}

impl Quota {
    fn entity(&self) -> QuotaEntity {
        let part = |name: &Option<String>| {
            name.clone().map(|name| if name == DEFAULT_ENTITY { EntityName::Default } else { EntityName::Named(name) })
        };
        QuotaEntity { user: part(&self.user), client_id: part(&self.client_id), ip: part(&self.ip) }
    }
}

impl Grant {
    /// Returns the entry for an ACL's principal and resource, without any operation.
    pub(super) fn of(acl: &Acl) -> Self {
        let name = |kind| (acl.resource_type == kind).then(|| acl.resource_name.clone());
        Self {
            principal: acl.principal.clone(),
            topic: name(ResourceType::Topic),
            group: name(ResourceType::Group),
            transactional_id: name(ResourceType::TransactionalId),
            cluster: acl.resource_type == ResourceType::Cluster,
            delegation_token: name(ResourceType::DelegationToken),
            user: name(ResourceType::User),
            prefix: acl.pattern_type == PatternType::Prefixed,
            host: (acl.host != WILDCARD).then(|| acl.host.clone()),
            deny: acl.permission == Permission::Deny,
            operations: Vec::new(),
        }
    }

    fn acls(&self) -> Result<Vec<Acl>, String> {
        let resources = [
            (ResourceType::Topic, self.topic.as_deref()),
            (ResourceType::Group, self.group.as_deref()),
            (ResourceType::TransactionalId, self.transactional_id.as_deref()),
            (ResourceType::Cluster, self.cluster.then_some(CLUSTER_NAME)),
            (ResourceType::DelegationToken, self.delegation_token.as_deref()),
            (ResourceType::User, self.user.as_deref()),
        ];

        let resources = Vec::from_iter(resources.into_iter().filter_map(|(kind, name)| Some((kind, name?))));
        let [(resource_type, name)] = resources[..] else {
            return Err("an ACL needs exactly one of `topic`, `group`, `transactional_id` and `cluster`".to_owned());
        };
        if self.operations.is_empty() || name.is_empty() {
            return Err("an ACL needs the name of a resource, and at least one operation".to_owned());
        }

        let principal: Principal = parse_principal(&self.principal)?;
        let mut operations = OrdSet::new();
        for text in &self.operations {
            operations.insert(Operation::from_name(text).ok_or_else(|| format!("\"{text}\" is not an operation"))?);
        }

        let acl = |operation| Acl {
            resource_type,
            resource_name: name.to_owned(),
            pattern_type: if self.prefix { PatternType::Prefixed } else { PatternType::Literal },
            principal: principal.to_string(),
            host: self.host.clone().unwrap_or_else(|| WILDCARD.to_owned()),
            operation,
            permission: if self.deny { Permission::Deny } else { Permission::Allow },
        };
        Ok(operations.into_iter().map(acl).collect())
    }
}

/// Returns how many ACLs one request may delete from a cluster that has `acl_count` of them.
fn deletions_per_request(acl_count: usize) -> usize {
    (COMPARISONS_PER_REQUEST / acl_count.max(1)).clamp(1, ACLS_PER_REQUEST)
}

/// Rejects an ACL that would have no effect. For a denial, that would grant access.
fn check_new(acl: &Acl) -> Result<(), String> {
    let is_all = acl.resource_name == WILDCARD && acl.pattern_type == PatternType::Literal;
    if acl.resource_name.ends_with('*') && !is_all {
        return Err("only the whole name can be *; for a prefix, write it without * and add `prefix: true`".to_owned());
    }

    check_acl_terms(acl).map_err(|rejection| rejection.to_string())
}

fn describe_resource(acl: &Acl) -> String {
    Resource::of(acl).to_string()
}

fn describe_access(acl: &Acl) -> String {
    let host = if acl.host == WILDCARD { String::new() } else { format!(" from {}", acl.host) };
    format!("{} {}{host}", spelling(acl.permission.name()), spelling(acl.operation.name()))
}
