import { lookUp, type PartialTopic } from "../../cluster/entities";
import { isInternal } from "../../console/events/model";
import type { Id, State, Topic } from "../../contract";
import { range } from "../../marks/geometry";

/** The maximum number of partition columns whose labels still fit. */
const COLUMNS = 6;
/** A topic counts as at least this many columns, so that its name and its clients fit. */
const MIN_TOPIC_COLUMNS = 3;

/** The part of a cluster that fits in one drawing: some partitions and the groups that consume their topics. */
export interface Excerpt {
  name: string;
  state: State;
}

/** Splits a state into excerpts. Small topics share an excerpt, and a large topic spans several. */
export function excerptsOf(state: State): Excerpt[] {
  const pieces = state.topics.flatMap((topic) =>
    range(0, Math.ceil(topic.partitions.length / COLUMNS)).map((index) => {
      const partitions = topic.partitions.slice(index * COLUMNS, (index + 1) * COLUMNS);
      const isWhole = partitions.length === topic.partitions.length;
      const shown: PartialTopic = { ...topic, partitions, partition_count: topic.partitions.length };
      return { name: isWhole ? topic.id : `${topic.id} from P${index * COLUMNS}`, topic: shown };
    }),
  );
  const packs: { name: string; topic: Topic }[][] = [];
  for (const piece of pieces) {
    const last = packs.at(-1);
    if (last && fitTogether([...last, piece].map(({ topic }) => topic))) last.push(piece);
    else packs.push([piece]);
  }
  return packs.map((pack) => {
    const topics = pack.map(({ topic }) => topic);
    const groups = state.groups.filter((group) => topics.some(({ id }) => id === group.topic));
    return { name: pack.map(({ name }) => name).join(", "), state: { ...state, topics, groups } };
  });
}

function fitTogether(topics: Topic[]): boolean {
  const columns = topics.reduce((sum, { partitions }) => sum + Math.max(partitions.length, MIN_TOPIC_COLUMNS), 0);
  return columns <= COLUMNS && !topics.some(({ id }) => isInternal(id));
}

/** Returns whether an excerpt contains the topic, partition or group `id`. */
export function shows({ state }: Excerpt, id: Id): boolean {
  const { topic, group } = lookUp(state, id);
  return Boolean(topic ?? group);
}
