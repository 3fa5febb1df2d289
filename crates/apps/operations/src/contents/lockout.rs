//! Keeps a plan from locking out the caller or a super user, and reports the access that others lose.

use ottla_client::access::Principal;
use ottla_client::access::acl::{Acl, CLUSTER_NAME, Operation, ResourceType};
use ottla_client::access::quota::{Limit, QuotaKey, Quotas};
use ottla_collections::Order as _;

use super::error::{Cause, Error, Result};
use super::plan::{Action, Plan, Step};
use crate::access::{AclChange, Caller, describe_losses, locked_out};
use crate::failure::Failure;

const SUPER_USERS_HINT: &str =
    "the brokers do not reveal super.users; pass its value, as in --super-users 'User:admin;User:broker'";

impl Plan<'_> {
    /// Returns why the credentials of `user` are protected, if they are.
    pub(super) fn protection(&self, user: &str) -> Option<&'static str> {
        let caller = self.caller.as_ref()?;
        let principal = Principal::user(user);
        if principal == caller.principal {
            return Some("this command logs in as that user");
        }
        caller.is_super_user(&principal).then_some("that user is a super user")
    }

    /// Rejects the `task` if the cluster hides its super users, because it might affect one.
    pub(super) fn require_known_super_users(&mut self, line: Option<u64>, task: &str) {
        if self.caller.as_ref().is_some_and(|caller| caller.has_hidden_super_users) {
            let error = Error::new(Failure::Unsafe, "it may be a super user").hint(SUPER_USERS_HINT);
            self.lockouts.push(self.failed(line, task, error));
        }
    }

    pub(super) fn is_caller(&self, principal: &str) -> bool {
        self.caller.as_ref().is_some_and(|caller| caller.principal.as_str() == principal)
    }

    /// Removes the caller's ACLs from those that are about to be pruned.
    pub(super) fn keep_own_acls(&mut self, pruned: &mut Vec<Acl>) {
        if let Some(Acl { principal, .. }) = pruned.iter().find(|acl| self.is_caller(&acl.principal)) {
            self.warnings.push(format!("the ACLs of {principal} are kept, because this command logs in as that user"));
        }
        pruned.retain(|acl| !self.is_caller(&acl.principal));
    }

    /// Rejects a change after which the caller could not apply a file as before. Any other loss needs a confirmation.
    pub(super) fn check_acl_change(&mut self, change: &AclChange) {
        let Some(caller) = &self.caller else { return };

        let mut own = caller.own_losses(change);
        own.retain(|loss| loss.prevents_administration());
        if !own.is_empty() {
            let error = Error::from(Cause::Lockout(locked_out(caller, &own)));
            self.lockouts.push(if caller.has_hidden_super_users { error.hint(SUPER_USERS_HINT) } else { error });
        }

        self.risks.extend(describe_losses(&caller.all_losses(change)));
    }

    /// Requires a confirmation for quotas that slow down the admin requests of the caller or a super user. They cannot
    /// prevent their own removal, because a broker delays that request by at most a second.
    pub(super) fn check_quota_change(&mut self, before: &Quotas, after: &Quotas, client_id: &str) {
        let Some(caller) = &self.caller else { return };

        if is_tighter(before.for_ip(caller.host), after.for_ip(caller.host)) {
            self.risks.push(format!("the new connection_creation_rate applies to this machine, {}", caller.host));
        }

        let mut operators = caller.authorizer.clone().unwrap_or_default().super_users;
        operators.insert(caller.principal.clone());
        for operator in operators {
            let user = operator.name();
            for key in [QuotaKey::RequestPercentage, QuotaKey::ControllerMutationRate] {
                if is_tighter(before.for_client(key, user, client_id), after.for_client(key, user, client_id)) {
                    self.risks.push(format!("the new {key} throttles the admin requests of {operator}"));
                }
            }
        }
    }

    /// Moves a change of the caller's password to the end, because the command cannot open connections after it.
    pub(super) fn change_own_password_last(&mut self) {
        let mut steps = std::mem::take(&mut self.steps);
        steps.order_by_key(|step| self.sets_own_password(step));
        self.steps = steps;
    }

    pub(super) fn sets_own_password(&self, step: &Step<'_>) -> bool {
        let Some(caller) = &self.caller else { return false };
        step.action.password().is_some_and(|(user, _)| user.name == caller.principal.name())
    }

    /// Checks that the caller can safely execute the plan.
    ///
    /// # Errors
    /// The plan locks out the caller or a super user, or the caller is known to lack a permission for it.
    pub fn check_access(&self) -> Result<()> {
        if let Some(lockout) = self.lockouts.first() {
            return Err(lockout.clone());
        }

        let Some(caller) = &self.caller else { return Ok(()) };
        for step in &self.steps {
            if let Some(permission) = missing_permission(caller, &step.action) {
                let error = Error::new(Failure::NotAuthorized, format!("{} lacks {permission}", caller.principal))
                    .hint("grant it before this run, because the ACLs of a file take effect last");
                return Err(self.failed(step.line, &step.task, error));
            }
        }
        Ok(())
    }
}

fn missing_permission(caller: &Caller, action: &Action<'_>) -> Option<&'static str> {
    use ResourceType::{Cluster, Topic};

    match action {
        Action::SetPassword { .. } | Action::DeleteUser(_) | Action::CreateAcls(_) | Action::DeleteAcls(_) => {
            caller.is_denied(Operation::Alter, Cluster, CLUSTER_NAME).then_some("ALTER on the cluster")
        }
        Action::ProduceRecords(topic) => {
            caller.is_denied(Operation::Write, Topic, &topic.name).then_some("WRITE on the topic")
        }
        Action::DeleteTopic(name) => {
            let is_denied = caller.is_denied(Operation::Delete, Topic, name)
                && caller.is_denied(Operation::Delete, Cluster, CLUSTER_NAME);
            is_denied.then_some("DELETE on the topic")
        }
        // The brokers have validated these requests.
        Action::AlterConfigs { .. }
        | Action::CreateTopic(_)
        | Action::AddPartitions { .. }
        | Action::AlterQuotas { .. } => None,
        // The registry may see another principal, and have other rules.
        Action::SetCompatibility { .. }
        | Action::SetMode { .. }
        | Action::RegisterSchema(_)
        | Action::DeleteSubject(_) => None,
    }
}

fn is_tighter(before: Option<Limit>, after: Option<Limit>) -> bool {
    after.is_some_and(|after| before.is_none_or(|before| after.rate < before.rate))
}
