// The pages of the static site, with the text of their link previews.

import { CHAPTERS } from "../pages/learn/chapters";
import { challenges } from "./challenges";
import { parseRoute } from "./route";
import { scenarios } from "./scenarios";

export interface PageSummary {
  path: string;
  title: string;
  summary: string;
}

const SCENES: [page: string, title: string, summary: string][] = [
  ["walkthrough", "Kafka in production", "One run of a Kafka cluster, explained component by component."],
  ["cluster", "Cluster", "Follow a record through producers, brokers, controllers and consumer groups."],
  ["produce", "Producing", "Send a record through the serializer, the partitioner, a batch and the replicas."],
  ["groups", "Groups", "Add and remove consumers, and watch a group divide its partitions."],
  ["offsets", "Offsets", "Poll, process and commit, then crash the consumer and see where it resumes."],
  ["replication", "Replication", "Stop replicas, and watch the ISR, the high watermark and the leader change."],
  ["pipeline", "Transactions", "See what markers and isolation levels do when a stream processor crashes."],
  ["lifecycle", "One record", "Follow one record from send() to the offset commit, next to the client code."],
  ["sandbox", "Sandbox", "Configure a Kafka cluster, break it, and rewind."],
  [
    "challenges",
    "Kafka challenges",
    "Eight production incidents to cause or to prevent, judged by a real Kafka engine.",
  ],
  ["legend", "Legend", "The meaning of each mark in the explorer’s drawings."],
];

export const summaries = (): PageSummary[] => [
  ...CHAPTERS.map(({ slug, title, summary }, index) => ({ path: index === 0 ? "" : `learn/${slug}`, title, summary })),
  ...SCENES.map(([page, title, summary]) => ({ path: `explore/${page}`, title, summary })),
  ...scenarios().map(({ slug, name, summary }) => ({ path: `explore/run/${slug}`, title: name, summary })),
  ...challenges().map(({ path, name, summary }) => ({ path, title: name, summary })),
];

export const summaryOf = ({ page, slug }: ReturnType<typeof parseRoute>) =>
  summaries().find(({ path }) => parseRoute(path).page === page && parseRoute(path).slug === slug);
