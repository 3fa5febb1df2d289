import type { ActiveFault, Fault, Id, OrderSchema, Part } from "../contract";
import { list, SECOND } from "./format";

/** Splits `rep:orders/0@2` into `["rep", "orders/0@2"]`. */
export function splitId(id: Id): [kind: string, name: string] {
  const [kind = "", ...name] = id.split(":");
  return [kind, name.join(":")];
}

/** Returns 1 for `orders/1`. */
export const partitionOf = (part: Part) => parseInt(part.slice(part.lastIndexOf("/") + 1));
/** Returns `P1` for `orders/1`. */
export const partName = (part: Part) => `P${partitionOf(part)}`;
/** Formats partition indexes: `P0, P1`. */
export const partitionNames = (ids: number[]) => ids.map((id) => `P${id}`).join(", ");
/** Formats broker ids: `Broker 2`, `Brokers 2 and 3`. */
export const brokerNames = (ids: number[]) =>
  `Broker${ids.length > 1 ? "s" : ""} ${list(ids.toSorted((a, b) => a - b).map(String))}`;

/** Describes each version of the Avro record `Order` by its fields, or by how it differs from the first. */
export const SCHEMA_FIELDS: Record<OrderSchema, string> = {
  base: "id: string, amount: int",
  optional_field: "adds coupon, default null",
  required_field: "adds currency, no default",
  changed_type: "id: string, amount: string",
  removed_field: "removes amount",
};

/** Returns an entity's display name: `Broker 2`, `C1`, `P0 on Broker 2`. */
export function nameOf(id: Id): string {
  const [kind, name] = splitId(id);
  switch (kind) {
    case "broker":
      return `Broker ${name}`;
    case "ctrl":
      return name === "active" ? "KRaft controller" : `Controller ${name}`;
    case "cons":
      return name.slice(name.indexOf("/") + 1);
    case "part":
      return partName(name);
    case "rep":
      return `${partName(name)} on Broker ${name.split("@")[1]}`;
    case "registry":
      return "Schema Registry";
    case "txn":
      return `Transaction ${name}`;
    default:
      return name || kind;
  }
}

const FAULT_CAPTIONS: Record<Fault, string> = {
  crash: "crashed",
  kill: "killed",
  wipe: "disk lost",
  power_loss: "power lost",
  stop: "shut down",
  freeze: "frozen",
  hung_disk: "disk hangs",
  slow: "slow",
  cut: "isolated",
  deaf: "responses dropped",
};

/** Returns whether a process has started to shut down, and is still handing over its work. */
export const isShuttingDown = (faults: ActiveFault[], isRunning: boolean) =>
  isRunning && faults.some(({ fault }) => fault === "stop");

/** Like `faultCaption`, but returns `shutting down` while a graceful shutdown is in progress. */
export const processCaption = (faults: ActiveFault[], isRunning: boolean, t_us?: number) =>
  isShuttingDown(faults, isRunning) ? "shutting down" : faultCaption(faults, t_us);

export const endsProcess = (fault: Fault) => ["crash", "kill", "wipe", "power_loss", "stop"].includes(fault);

/**
 * Returns the caption for the fault that ended an entity's process, or else for its last fault, such as `crashed` or
 * `frozen`. Returns `null` if it has no faults. If `t_us` is given and the fault ended the process, the caption also
 * gives the time since the fault: `crashed 9 s ago`.
 */
export function faultCaption(faults: ActiveFault[], t_us?: number): string | null {
  const worst = faults.find(({ fault }) => endsProcess(fault)) ?? faults.at(-1);
  if (!worst) return null;
  const ago = t_us !== undefined && endsProcess(worst.fault) ? Math.floor((t_us - worst.since_us) / SECOND) : 0;
  return FAULT_CAPTIONS[worst.fault] + (ago > 0 ? ` ${ago} s ago` : "");
}
