import { fileURLToPath } from "node:url";

import { OttlaError } from "./error";
import { request, Rule, type RuleOptions } from "./faults";
import { stopIdleWorkers } from "./http";
import { OttlaProcess } from "./process";

export interface ClusterOptions {
  /** The number of nodes. The default is 1. */
  nodes?: number;
  /** A YAML or JSON file that declares the contents. */
  init?: string | URL;
  /** Broker properties. */
  properties?: Record<string, string | number | boolean>;
  /** Gives the other properties Apache Kafka's defaults instead of Ottla's. */
  kafkaDefaults?: boolean;
  /** Requires TLS, a login and ACLs. */
  secure?: boolean;
  /** Environment variables for the nodes, which inherit only PATH, TMPDIR, LD_LIBRARY_PATH and RUST_BACKTRACE. */
  env?: Record<string, string>;
}

export interface NodeAddresses {
  nodeId: number;
  kafka: string;
  httpUrl: string;
}

interface ReadyLine {
  bootstrap_servers: string;
  registry_url: string | null;
  http_url: string;
  fault_url: string;
  client_properties: Record<string, string>;
  librdkafka_properties: Record<string, string>;
  cluster_id: string;
  nodes: { node_id: number; kafka: string; http_url: string }[];
}

/**
 * A temporary cluster in a child process. It runs until `stop`, or until Node.js exits.
 *
 * Its methods fail with an `OttlaError`.
 */
export class Cluster {
  readonly bootstrapServers: string;
  readonly registryUrl: string | null;
  readonly httpUrl: string;
  readonly faultUrl: string;
  /** With `secure`, the admin's TLS settings and login, under the names of the Java client. */
  readonly clientProperties: Readonly<Record<string, string>>;
  /** The same settings under the names of librdkafka, for node-rdkafka and Confluent's client. */
  readonly librdkafkaProperties: Readonly<Record<string, string>>;
  readonly clusterId: string;
  readonly nodes: readonly NodeAddresses[];
  readonly #process: OttlaProcess | null;

  /** Starts a cluster, and resolves when it is ready. */
  static async start(options: ClusterOptions = {}): Promise<Cluster> {
    const { nodes = 1, init, properties = {}, kafkaDefaults = false, secure = false, env = {} } = options;
    const args = [`--nodes=${nodes}`];
    if (kafkaDefaults) args.push("--set=ottla.defaults=kafka");
    args.push(...Object.entries(properties).map(([key, value]) => `--set=${key}=${value}`));
    if (init !== undefined) args.push(`--init=${typeof init === "string" ? init : fileURLToPath(init)}`);
    if (secure) args.push("--secure");
    const child = new OttlaProcess(args, env);
    try {
      return new Cluster(child, JSON.parse(await child.ready()) as ReadyLine);
    } catch (error) {
      await child.stop();
      throw error;
    }
  }

  /** Returns a cluster that already runs in test mode, such as that of a global setup. This needs no binary. */
  static async attach(faultUrl: string): Promise<Cluster> {
    const url = faultUrl.replace(/\/$/, "");
    const ready = await request<ReadyLine>("GET", `${url}/cluster`);
    // A cluster in a container does not know to which port its own is mapped.
    return new Cluster(null, { ...ready, fault_url: url });
  }

  private constructor(child: OttlaProcess | null, ready: ReadyLine) {
    this.#process = child;
    this.bootstrapServers = ready.bootstrap_servers;
    this.registryUrl = ready.registry_url;
    this.httpUrl = ready.http_url;
    this.faultUrl = ready.fault_url;
    this.clientProperties = ready.client_properties;
    this.librdkafkaProperties = ready.librdkafka_properties;
    this.clusterId = ready.cluster_id;
    this.nodes = ready.nodes.map((node) => ({ nodeId: node.node_id, kafka: node.kafka, httpUrl: node.http_url }));
  }

  /** Stops the process, which removes its data. An attached cluster keeps running. */
  async stop(): Promise<void> {
    await this.#process?.stop();
    await stopIdleWorkers();
  }

  /** Returns what the nodes have logged. It fails for an attached cluster. */
  log(): string {
    if (this.#process === null) {
      throw new OttlaError("the log of an attached cluster is not available; read it where the cluster was started");
    }
    return this.#process.log();
  }

  /**
   * Removes all rules and records, starts stopped nodes, and produces the records of `init` again.
   *
   * Topics, groups and schemas stay, and offsets keep rising, so clients can stay open. A `full` reset removes
   * everything and creates the contents of `init` again. Close all clients before that.
   */
  async reset({ full = false } = {}): Promise<void> {
    await request("POST", `${this.faultUrl}/reset`, { full });
  }

  /**
   * Waits until a group is stable and has partitions, and has at least `members` members.
   *
   * After `timeoutMs` (default 30,000), it rejects with what is missing.
   */
  async waitUntilAssigned(options: { group: string; members?: number; timeoutMs?: number }): Promise<void> {
    await request("POST", `${this.faultUrl}/wait`, { until: "assigned", ...options }, options.timeoutMs);
  }

  /**
   * Waits until a group has committed all records of its topics, or of `topic`.
   *
   * After `timeoutMs` (default 30,000), it rejects with what is missing.
   */
  async waitUntilCaughtUp(options: { group: string; topic?: string; timeoutMs?: number }): Promise<void> {
    await request("POST", `${this.faultUrl}/wait`, { until: "caught_up", ...options }, options.timeoutMs);
  }

  /** Applies an effect to the requests that match all selectors. */
  async addRule(options: RuleOptions): Promise<Rule> {
    const { id } = await request<{ id: number }>("POST", `${this.faultUrl}/rules`, options);
    return new Rule(`${this.faultUrl}/rules/${id}`);
  }

  /** Removes all rules. */
  async removeRules(): Promise<void> {
    await request("DELETE", `${this.faultUrl}/rules`);
  }

  /** Shuts a node down gracefully. */
  stopNode(node: number): Promise<void> {
    return this.#act("stop_node", { node });
  }

  /** Stops a node at once, as in a crash. */
  killNode(node: number): Promise<void> {
    return this.#act("kill_node", { node });
  }

  /** Starts a node again, with its ports and data. */
  startNode(node: number): Promise<void> {
    return this.#act("start_node", { node });
  }

  /** Makes `node`, or any other broker, the leader of a partition. */
  moveLeader(options: { topic: string; partition: number; node?: number }): Promise<void> {
    return this.#act("move_leader", options);
  }

  /** Makes `node`, or any other broker, the coordinator of a group or a transactional id. */
  moveCoordinator(options: ({ group: string } | { transactionalId: string }) & { node?: number }): Promise<void> {
    return this.#act("move_coordinator", options);
  }

  /** Makes a consumer group rebalance. */
  rebalance(options: { group: string }): Promise<void> {
    return this.#act("rebalance", options);
  }

  /** Removes all members of a group, or those with this client id, as if their sessions had expired. */
  evictMember(options: { group: string; clientId?: string }): Promise<void> {
    return this.#act("evict_member", options);
  }

  /** Fences a producer, and aborts its open transaction. */
  fenceProducer(options: { transactionalId: string }): Promise<void> {
    return this.#act("fence_producer", options);
  }

  /** Deletes the records before `offset`, or all records, as retention would. */
  deleteRecords(options: { topic: string; partition?: number; offset?: number }): Promise<void> {
    return this.#act("delete_records", options);
  }

  /** Deletes a group's committed offsets. */
  expireOffsets(options: { group: string; topic?: string }): Promise<void> {
    return this.#act("expire_offsets", options);
  }

  async #act(action: string, fields: object): Promise<void> {
    await request("POST", `${this.faultUrl}/actions`, { action, ...fields });
  }
}
