// The three rebalance protocols and their assignors.

import type { Config, Event } from "../../contract";
import { ofKind } from "../../simulation/view";

const STRATEGY = "partition.assignment.strategy";
const RANGE = { value: "range", note: "each consumer gets a contiguous block of partitions" };
const FEW_MOVES = "balanced, and moves as few partitions as possible";

export const PROTOCOLS = {
  eager: {
    label: "eager",
    note: "group.protocol=classic: every consumer revokes all its partitions",
    config: { "group.protocol": "classic", [STRATEGY]: "range" },
    assignorKey: STRATEGY,
    assignors: [
      RANGE,
      { value: "roundrobin", label: "round-robin", note: "partitions are assigned to the consumers in turn" },
      { value: "sticky", note: FEW_MOVES },
    ],
    rule: "In an eager rebalance, every consumer revokes all its partitions.",
  },
  cooperative: {
    label: "cooperative",
    note: "group.protocol=classic: only partitions that move are revoked",
    config: { "group.protocol": "classic", [STRATEGY]: "cooperative-sticky" },
    assignorKey: STRATEGY,
    assignors: [{ value: "cooperative-sticky", note: FEW_MOVES }],
    rule: "In a cooperative rebalance, only partitions that move are revoked.",
  },
  consumer: {
    label: "KIP-848",
    note: "group.protocol=consumer: the coordinator assigns incrementally",
    config: { "group.protocol": "consumer" },
    assignorKey: "group.remote.assignor",
    assignors: [{ value: "uniform", note: FEW_MOVES }, RANGE],
    rule: "With KIP-848, only partitions that move are paused.",
  },
};

export type Protocol = keyof typeof PROTOCOLS;

/**
 * Returns whether the rebalance that ends at `seq` was caused by a config change. All consumers restart in that case,
 * so the pause is not representative of the protocol.
 */
export function isRestart(past: Event[], seq = Infinity): boolean {
  const cause = ofKind(past, "command.given", "fault.injected", "fault.cleared").findLast((event) => event.seq < seq);
  return (
    cause?.kind === "command.given" &&
    cause.d.cmd.type === "set" &&
    cause.d.cmd.target.startsWith("group:") &&
    cause.d.cmd.key.includes(".")
  );
}

export function protocolOf(config: Config = {}): Protocol {
  if (config["group.protocol"] === "consumer") return "consumer";
  return config[STRATEGY] === "cooperative-sticky" ? "cooperative" : "eager";
}
