//! Maps the registry's permissions to ACLs.

use ottla_access::acl::{CLUSTER_NAME, Operation, ResourceType};
use ottla_registry::{Access, Permission};

use crate::security::http::Client;

impl Access for Client {
    fn can_see(&self, topic: &str) -> bool {
        self.may(Operation::Describe, ResourceType::Topic, topic)
    }

    fn check(&self, permission: Permission<'_>) -> bool {
        let (operation, topic) = match permission {
            Permission::ReadSettings(topic) if self.may(Operation::DescribeConfigs, ResourceType::Topic, topic) => {
                return true;
            }
            Permission::Read(topic) | Permission::ReadSettings(topic) => (Operation::Describe, topic),
            Permission::Register(topic) => (Operation::Write, topic),
            Permission::Delete(topic) => (Operation::Delete, topic),
            Permission::ChangeSettings(topic) => (Operation::AlterConfigs, topic),
            Permission::Administer => {
                return self.authorize(Operation::AlterConfigs, ResourceType::Cluster, CLUSTER_NAME);
            }
        };
        self.authorize(operation, ResourceType::Topic, topic)
    }
}
