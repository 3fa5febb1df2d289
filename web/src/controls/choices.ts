// Choices shared by the settings of several scenes.

import { range } from "../marks/geometry";
import { count, duration } from "../text/format";

const MAX_LISTED = 12;

export const CANNOT_REMOVE_PARTITIONS = "Kafka can add partitions to a topic, but cannot remove them.";

export const ACKS = [
  { value: "all", label: "all in-sync replicas", note: "acks=all" },
  { value: "1", label: "the leader only", note: "acks=1" },
  { value: "0", label: "no broker", note: "acks=0" },
];
export const COMMITS = [
  { value: "sync", label: "after processing", note: "at-least-once: a crash redelivers records" },
  { value: "before", label: "before processing", note: "at-most-once: a crash skips records" },
  { value: "auto", label: "on a timer", note: "enable.auto.commit: a crash redelivers records" },
  {
    value: "background",
    label: "on a timer, while another thread works",
    note: "enable.auto.commit: a crash can skip records",
  },
];

export const amounts = (from: number, to: number, one: string, many?: string) =>
  range(from, Math.min(to, MAX_LISTED) + 1).map((value) => ({ value, label: count(value, one, many) }));

export const partitionCounts = (now: number, max = MAX_LISTED) =>
  amounts(Math.max(1, now - 1), max, "partition").map((choice) => ({
    ...choice,
    disabled: choice.value < now ? CANNOT_REMOVE_PARTITIONS : undefined,
  }));

export const PROCESSING_TIMES_US = [2_000, 50_000, 200_000, 500_000, 1_000_000, 2_000_000];

/** Includes `now_us`, because a run that was opened from a figure or a file can have any processing time. */
export const processingTimes = (now_us: number) =>
  [...new Set([...PROCESSING_TIMES_US, now_us])]
    .sort((a, b) => a - b)
    .map((value) => ({ value, label: duration(value) }));

/** Builds the choices for a config whose name ends in `.ms`. */
export const milliseconds = (...values: number[]) =>
  values.map((ms) => ({ value: String(ms), label: duration(ms * 1000) }));
