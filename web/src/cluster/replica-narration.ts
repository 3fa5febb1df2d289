// Narration for reassignments, and for damage to a replica's disk.

import type { Event, State } from "../contract";
import { number } from "../text/format";
import { brokerNames } from "../text/names";
import { findPartition } from "./entities";
import { makeNarration, type Narration } from "./status-narration";
import { partTitle } from "./titles";

/** Returns `null` for other events, and if what the event reported no longer holds in `state`. */
export function narrateReplicaChange(event: Event, state: State): Narration | null {
  const log = "part" in event.d && findPartition(state, event.d.part);
  if (!log) return null;
  const { part, partition } = log;
  const name = partTitle(state, part);
  const { adding, removing, replicas } = partition;
  const broker = "broker" in event.d ? event.d.broker : null;
  const { damage } = replicas.find(({ id }) => id === broker) ?? {};
  const replica = `rep:${part}@${broker}`;
  switch (event.kind) {
    case "reassignment.started":
      if (adding.length === 0) return null;
      return makeNarration(
        `rep:${part}@${adding[0]}`,
        `A reassignment is copying ${name} to ${brokerNames(adding)}.`,
        removing.length > 0
          ? "No old replica is removed until the new ones have joined the ISR."
          : "A new replica fetches the log from the leader, like any follower.",
      );
    case "reassignment.finished":
      if (adding.length + removing.length > 0) return null;
      return makeNarration(
        `part:${part}`,
        `${name} is now assigned to ${brokerNames(replicas.map(({ id }) => id))}.`,
        "A broker that is no longer a replica deletes its log.",
      );
    case "log.corrupted":
      if (damage?.status !== "undetected") return null;
      return makeNarration(
        replica,
        `A bit has flipped at offset ${number(damage.from)} of ${name} on Broker ${broker}.`,
        "The broker will not notice until something reads that batch from this replica.",
      );
    case "log.damage_found":
      if (damage?.status !== "repairing") return null;
      return makeNarration(
        replica,
        `Broker ${broker} has found a wrong CRC at offset ${number(damage.from)} of ${name}.`,
        "Ottla withholds the batch and tries to repair it. Kafka would pass it on.",
      );
    case "log.repaired":
      if (damage || event.d.source === null) return null;
      return makeNarration(
        replica,
        `Broker ${broker} has repaired offset ${number(event.d.from)} of ${name} from Broker ${event.d.source}.`,
        "Ottla does this on its own. With Kafka, the replica would stay damaged.",
      );
    case "log.unrepairable":
      if (damage?.status !== "unrepairable") return null;
      return makeNarration(
        replica,
        `No replica has an intact copy of offset ${number(damage.from)} of ${name}.`,
        "Reads of it fail until an operator gives the records up.",
      );
    default:
      return null;
  }
}
