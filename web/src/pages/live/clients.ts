// Adds the real clients to an excerpt, in the form in which the drawing shows simulated ones.

import { memberId, NO_GROUP } from "../../cluster/entities";
import type { Client, ProducedTopic } from "../../console/api/schema";
import { clientName, failureOf, isThrottled, totalRate, userName } from "../../console/clients/model";
import { printable } from "../../console/printable";
import type { Group, Id, Member, Producer, State } from "../../contract";
import { count } from "../../text/format";

// These limits make the drawing fit a window that is 720 px high.
const MAX_PRODUCERS = 6;
const MAX_MEMBERS = 6;
const MAX_UNGROUPED_PER_TOPIC = 3;
/** A group takes one line for its name, and one per member. */
const MAX_CONSUMER_LINES = 18;

export interface Picture {
  state: State;
  /** The clients behind the producers and behind the consumers without a group. */
  clients: Map<Id, Client>;
  /** What does not fit, such as `12 producers`. */
  omitted: string[];
}

/** Adds the busiest clients of the excerpt's topics, and removes the groups and members that do not fit. */
export function withClients(excerpt: State, all: Client[]): Picture {
  const clients = new Map<Id, Client>();
  const nameOf = (client: Client) => {
    const isAmbiguous = all.some((other) => other !== client && other.client_id === client.client_id);
    return isAmbiguous ? `${userName(client)}: ${clientName(client)}` : clientName(client);
  };
  const topics = excerpt.topics.map(({ id }) => id);
  const writers = usersOf(all, ({ produces }) => produces.filter(({ topic }) => topics.includes(topic)));
  const producers = writers.slice(0, MAX_PRODUCERS).map(({ client, uses }) => {
    clients.set(`prod:${nameOf(client)}`, client);
    return producerOf(nameOf(client), client, uses);
  });

  const ungrouped: Group[] = [];
  let consumerCount = memberCount(excerpt.groups);
  for (const topic of topics) {
    const readers = usersOf(all, ({ groups, consumes }) =>
      groups.length > 0 ? [] : consumes.filter((it) => it.topic === topic),
    );
    const group = noGroup(topic);
    for (const { client } of readers.slice(0, MAX_UNGROUPED_PER_TOPIC)) {
      const member = consumerOf(nameOf(client));
      group.members.push(member);
      clients.set(memberId(group, member), client);
    }
    group.members.sort(byId);
    consumerCount += readers.length;
    if (readers.length > 0) ungrouped.push(group);
  }

  const grouped = fitGroups(excerpt, MAX_CONSUMER_LINES - ungrouped.length - memberCount(ungrouped));
  const groups = [...ungrouped, ...grouped];
  const omitted = Object.entries({
    producer: writers.length - producers.length,
    group: excerpt.groups.length - grouped.length,
    consumer: consumerCount - memberCount(groups),
  }).flatMap(([kind, total]) => (total > 0 ? count(total, kind) : []));
  return { state: { ...excerpt, producers: producers.sort(byId), groups }, clients, omitted };
}

/** Escapes the names that clients have chosen for their groups and members. */
export const withPrintableNames = (state: State) => withNames(state, printable);

/** Replaces the names of the groups and their members. */
export function withNames(state: State, rename: (name: string) => string): State {
  const groups = state.groups.map((group) => ({
    ...group,
    id: rename(group.id),
    members: group.members.map((member) => ({
      ...member,
      id: rename(member.id),
      client_id: member.client_id && rename(member.client_id),
    })),
    offsets: group.offsets.map((offsets) => ({ ...offsets, owner: offsets.owner && rename(offsets.owner) })),
  }));
  return { ...state, groups };
}

/** Clients are drawn in name order, so that they do not swap places as their rates vary. */
const byId = (a: { id: string }, b: { id: string }) => a.id.localeCompare(b.id, "en", { numeric: true });
const memberCount = (groups: Group[]) => groups.reduce((sum, { members }) => sum + members.length, 0);

/** Returns the clients that have uses, and that are connected or still have a rate. The busiest come first. */
function usersOf<Use extends { bytes_per_second: number }>(clients: Client[], usesOf: (client: Client) => Use[]) {
  return clients
    .map((client) => ({ client, uses: usesOf(client) }))
    .filter(({ client, uses }) => uses.length > 0 && (client.connections > 0 || totalRate(uses) > 0))
    .sort((a, b) => totalRate(b.uses) - totalRate(a.uses));
}

/** Prefers groups that have members, and members that read the drawn partitions. */
function fitGroups({ groups, topics }: State, lines: number): Group[] {
  const fitting: Group[] = [];
  for (const group of groups.toSorted((a, b) => Math.sign(b.members.length) - Math.sign(a.members.length))) {
    const partitions = topics.find(({ id }) => id === group.topic)?.partitions ?? [];
    const readers = group.members.filter(({ assigned }) => partitions.some(({ id }) => assigned.includes(id)));
    const members = [...new Set([...readers, ...group.members])].slice(0, MAX_MEMBERS).sort(byId);
    lines -= 1 + Math.max(1, members.length);
    if (lines < 0) break;
    fitting.push({ ...group, members });
  }
  return fitting;
}

function producerOf(id: string, client: Client, uses: ProducedTopic[]): Producer {
  const acks = new Set(uses.flatMap(({ acks }) => acks));
  const drawn: Partial<Producer> = {
    id,
    note: `acks=${[...acks].join("/")}${uses.every(({ is_idempotent }) => is_idempotent) ? ", idempotent" : ""}`,
    rate: uses.reduce((sum, { records_per_second }) => sum + records_per_second, 0),
    error: failureOf(client)?.title ?? (isThrottled(client) ? "throttled" : null),
    faults: [],
    batches: [],
  };
  // The other fields describe the inside of a simulated client, and the drawing does not read them.
  return drawn as Producer;
}

function noGroup(topic: string): Group {
  const drawn: Partial<Group> = {
    id: NO_GROUP,
    state: NO_GROUP,
    topic,
    lag: null,
    commit: null,
    config: {},
    members: [],
    offsets: [],
  };
  return drawn as Group;
}

function consumerOf(id: string): Member {
  return { id, state: "active", assigned: [], faults: [], error: null, last_heartbeat_us: null, processed: 0 };
}
