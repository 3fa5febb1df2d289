// Builds the parts of a cluster's state that the tested functions read.

import type { Group, State, Topic } from "../../src/contract";

type DeepPartial<T> = { [Key in keyof T]?: DeepPartial<T[Key]> };

/** Checks the types of the given fields, and lets a test omit the others. */
export const partial = <T>(fields: DeepPartial<T>) => fields as T;

export function topic(id: string, partitions = 1, replicas = [1, 2, 3], leader: number | null = 1): Topic {
  const partition = { leader, isr: replicas, adding: [], replicas: replicas.map((id) => ({ id })) };
  return partial<Topic>({
    id,
    rf: replicas.length,
    min_isr: 2,
    partitions: Array.from({ length: partitions }, (_, id) => ({ ...partition, id })),
  });
}

export function group(id: string, topic: string, members = 1): Group {
  return partial<Group>({ id, topic, members: Array.from({ length: members }, () => ({})), config: {} });
}

export const brokers = (...ids: number[]) => ids.map((id) => ({ id }));

export function state(fields: DeepPartial<State>): State {
  return partial<State>({ brokers: brokers(1, 2, 3), controller: { voters: [] }, topics: [], groups: [], ...fields });
}
