// Brokers measure a client's rate per topic. This file divides it between the lines of the drawing.

import { assigneesOf, NO_GROUP } from "../../cluster/entities";
import type { Client } from "../../console/api/schema";
import type { Id, Part, Partition, State } from "../../contract";

/** The traffic between a producer or a consumer and the leader of one partition. */
export interface Flow {
  client: Id;
  part: Part;
  broker: number | null;
  bytes_per_second: number;
}

/** A layer of flights has room for about this many. */
const MAX_SQUARES_PER_SECOND = 32;
const MIN_SQUARE_BYTES = 64;

/** Returns the flows in `drawn`, an excerpt of `whole`. `clients` are those that it draws outside of groups. */
export function flowsOf(whole: State, drawn: State, clients: Map<Id, Client>, all: Client[]): Flow[] {
  const flows: Flow[] = [];
  for (const { id: topic, partitions: columns } of drawn.topics) {
    const partitions = whole.topics.find(({ id }) => id === topic)?.partitions ?? [];
    const add = (client: Id, { id, leader }: Partition, bytes_per_second: number) => {
      if (columns.some((column) => column.id === id))
        flows.push({ client, part: `${topic}/${id}`, broker: leader, bytes_per_second });
    };
    for (const [id, { produces, consumes, brokers }] of clients) {
      const use = (id.startsWith("prod:") ? produces : consumes).find((it) => it.topic === topic);
      if (!use) continue;
      const reached = partitions.filter(({ leader }) => leader !== null && brokers.includes(leader));
      for (const [partition, rate] of divide(use.bytes_per_second, reached)) add(id, partition, rate);
    }
    for (const group of drawn.groups.filter((it) => it.topic === topic && it.state !== NO_GROUP)) {
      for (const [partition, rate] of divide(groupRate(whole, all, group.id, topic), partitions)) {
        const offsets = group.offsets.find(({ id }) => id === partition.id);
        const members = offsets ? assigneesOf(group, offsets) : [];
        for (const member of members) add(`cons:${group.id}/${member}`, partition, rate / members.length);
      }
    }
  }
  return flows;
}

/** Returns how many bytes one moving square stands for. */
export function squareBytes(flows: Flow[]): number {
  const total = flows.reduce((sum, { bytes_per_second }) => sum + bytes_per_second, 0);
  let size = MIN_SQUARE_BYTES;
  while (total / size > MAX_SQUARES_PER_SECOND) size *= 4;
  return size;
}

/** Divides a rate in proportion to the partitions' growth, or evenly if none grows. */
function divide(total: number, partitions: Partition[]): [Partition, number][] {
  const growth = partitions.reduce((sum, { rate }) => sum + (rate ?? 0), 0);
  return partitions.map((it) => [it, total * (growth > 0 ? (it.rate ?? 0) / growth : 1 / partitions.length)]);
}

/** Groups that read a topic with the same client id get equal shares of that client's rate. */
function groupRate({ groups }: State, clients: Client[], group: string, topic: string): number {
  let total = 0;
  for (const client of clients.filter((it) => it.groups.includes(group))) {
    const sharing = groups.filter((it) => it.topic === topic && it.members.length > 0 && client.groups.includes(it.id));
    total += (client.consumes.find((it) => it.topic === topic)?.bytes_per_second ?? 0) / Math.max(1, sharing.length);
  }
  return total;
}
