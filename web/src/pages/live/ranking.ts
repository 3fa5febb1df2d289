import { isInternal } from "../../console/events/model";
import type { Topic } from "../../contract";

/** A topic's rank changes only when its rate exceeds the recorded one by this factor, so that the drawing is steady. */
const HYSTERESIS = 2;

/** Orders topics by how much they deserve to be drawn. */
export class TopicRanking {
  /** Approximately the highest number of records per second since the page was opened. */
  private readonly peaks = new Map<string, number>();

  /** Records the current writes. A topic may have several entries. */
  observe(writes: { topic: string; records_per_second: number }[]) {
    const rates = new Map<string, number>();
    for (const { topic, records_per_second } of writes) rates.set(topic, (rates.get(topic) ?? 0) + records_per_second);
    for (const [topic, rate] of rates) if (rate > HYSTERESIS * this.peakOf(topic)) this.peaks.set(topic, rate);
  }

  /** Returns the topics that have had writes, busiest first. */
  busiest(): string[] {
    return [...this.peaks.keys()].sort((a, b) => this.peakOf(b) - this.peakOf(a));
  }

  /**
   * Puts the topics with the most urgent problems first. `troubled` has the topics of each problem, in that order. Of
   * equally troubled topics, the busiest come first and the internal ones last.
   */
  sorted(topics: Topic[], troubled: Set<string>[]): Topic[] {
    const load = ({ id }: Topic) => (isInternal(id) ? -1 : this.peakOf(id));
    const rank = ({ id }: Topic) => {
      const index = troubled.findIndex((ofProblem) => ofProblem.has(id));
      return index < 0 ? troubled.length : index;
    };
    return topics.toSorted((a, b) => rank(a) - rank(b) || load(b) - load(a));
  }

  private peakOf(topic: string): number {
    return this.peaks.get(topic) ?? 0;
  }
}
