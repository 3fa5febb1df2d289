import { fileURLToPath } from "node:url";

import { request, Rule, type RuleOptions } from "./faults";
import { OttlaProcess } from "./process";

export interface ClusterOptions {
  /** The number of nodes. The default is 1. */
  nodes?: number;
  /** A JSON file with topics, schemas and records. */
  init?: string | URL;
  /** Broker properties. */
  properties?: Record<string, string | number | boolean>;
  /** Requires TLS, a login and ACLs. */
  secure?: boolean;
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
  cluster_id: string;
  nodes: { node_id: number; kafka: string; http_url: string }[];
}

/** A temporary cluster in a child process. It runs until `stop`, or until Node.js exits. */
export class Cluster {
  readonly bootstrapServers: string;
  readonly registryUrl: string | null;
  readonly httpUrl: string;
  readonly faultUrl: string;
  /** With `secure`, the admin's TLS settings and login, under the names of the Java client. */
  readonly clientProperties: Readonly<Record<string, string>>;
  readonly clusterId: string;
  readonly nodes: readonly NodeAddresses[];
  readonly #process: OttlaProcess;

  /** Starts a cluster, and resolves when it is ready. */
  static async start({ nodes = 1, init, properties = {}, secure = false }: ClusterOptions = {}): Promise<Cluster> {
    const args = [`--nodes=${nodes}`, ...Object.entries(properties).map(([key, value]) => `--set=${key}=${value}`)];
    if (init !== undefined) args.push(`--init=${typeof init === "string" ? init : fileURLToPath(init)}`);
    if (secure) args.push("--secure");
    const child = new OttlaProcess(args);
    try {
      return new Cluster(child, JSON.parse(await child.ready()) as ReadyLine);
    } catch (error) {
      await child.stop();
      throw error;
    }
  }

  private constructor(child: OttlaProcess, ready: ReadyLine) {
    this.#process = child;
    this.bootstrapServers = ready.bootstrap_servers;
    this.registryUrl = ready.registry_url;
    this.httpUrl = ready.http_url;
    this.faultUrl = ready.fault_url;
    this.clientProperties = ready.client_properties;
    this.clusterId = ready.cluster_id;
    this.nodes = ready.nodes.map((node) => ({ nodeId: node.node_id, kafka: node.kafka, httpUrl: node.http_url }));
  }

  /** Stops the process, which removes its data. */
  stop(): Promise<void> {
    return this.#process.stop();
  }

  /** Returns what the nodes have logged. Call it before `stop`. */
  log(): string {
    return this.#process.log();
  }

  /** Removes all rules and data, restarts every node on its ports, and creates the contents of `init` again. */
  async reset(): Promise<void> {
    await request("POST", `${this.faultUrl}/reset`, {});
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
