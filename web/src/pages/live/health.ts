// Puts the node's list of problems into the narration and the drawing.

import { sentence } from "../../console/api/client";
import type { Health, Problem, ProblemSubject } from "../../console/api/schema";
import type { Resource } from "../../console/api/use-api";
import { printable } from "../../console/printable";
import type { Id, State } from "../../contract";
import { count, type NarrationText } from "../../text/format";

export interface HealthSummary {
  text: NarrationText;
  /** The entity to highlight. */
  highlight?: Id;
  /** Most urgent first, each followed by its effects. Only the overview has room for the notices. */
  problems: Problem[];
}

/** Narrates the status and the most urgent problem, or else what the cluster contains. */
export function narrateHealth({ data, error }: Resource<Health>, state: State): HealthSummary {
  const all = data?.problems.flatMap((root) => [root, ...root.effects]) ?? [];
  const problems = all.filter(({ severity }) => severity !== "notice");
  if (error) return { text: ["The cluster's health is unknown.", sentence(error.message)], problems };
  if (!data) return { text: ["Checking the cluster's health.", ""], problems };

  const [worst] = problems;
  if (worst) return { text: [printable(data.impact[0] ?? data.summary), printable(worst.sentence)], problems };

  const { text, highlight } = describeContents(state);
  return { text: [data.summary, text], highlight, problems };
}

/** Returns the entity of the drawing that stands for a subject. */
export function entityOf(subject: ProblemSubject | undefined): Id | undefined {
  if (!subject) return undefined;
  if ("partition" in subject) return `part:${subject.topic}/${subject.partition}`;
  if ("node" in subject) return `broker:${subject.node}`;
  if ("group" in subject) return `group:${printable(subject.group)}`;
  return undefined;
}

function describeContents({ brokers, topics, groups }: State): { text: string; highlight?: Id } {
  if (topics.length === 0) return { text: `It has ${count(brokers.length, "broker")} and no topics yet.` };

  const unmeasured = groups.find(({ lag }) => lag === null);
  if (unmeasured)
    return {
      text: `The lag of ${unmeasured.id} on ${unmeasured.topic} is unknown.`,
      highlight: `group:${unmeasured.id}`,
    };

  const behind = groups.flatMap(({ id, topic, lag }) => (lag ? [{ id, topic, lag }] : []));
  const [worst] = behind.toSorted((a, b) => b.lag - a.lag);
  if (!worst) return { text: groups.length > 0 ? "No consumer group has any lag." : "It has no consumer groups yet." };

  const who = behind.length === 1 ? `Only ${worst.id} has lag` : `Group ${worst.id} has the most lag`;
  return { text: `${who}: ${count(worst.lag, "record")} on ${worst.topic}.`, highlight: `group:${worst.id}` };
}
