export { Cluster, type ClusterOptions, type NodeAddresses } from "./cluster";
export { OttlaError } from "./error";
export { Rule, type RuleOptions } from "./faults";
