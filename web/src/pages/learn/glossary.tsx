import { Cluster } from "../../guide/drawings";
import { Figure } from "../../guide/figure";
import { Watch } from "../../guide/prose";
import { type Beat, members, newestRecord, type Script, send, sendKey, settledWith, shop } from "../../guide/script";
import { SECOND } from "../../words/format";
import type { CHAPTERS } from "./chapters";

interface Word {
  word: string;
  meaning: string;
  chapter: (typeof CHAPTERS)[number]["slug"];
  /** Shows it in the figure. */
  beat: Beat;
}

const WORDS: Word[] = [
  {
    word: "Producer",
    meaning: "A program that writes records, and chooses a partition for each.",
    chapter: "what-is-kafka",
    beat: { do: [send(12)], until: 4 * SECOND, ink: "prod:checkout", say: "Producer: checkout writes the orders." },
  },
  {
    word: "Topic",
    meaning: "The name under which records of one kind are written and read.",
    chapter: "topics",
    beat: { ink: "topic:orders", say: "Topic: all three columns together are orders." },
  },
  {
    word: "Partition",
    meaning: "One of a topic’s logs. Order holds within it, and nowhere else.",
    chapter: "topics",
    beat: { ink: "part:orders/1", say: "Partition: a column is one log, with a copy on each broker." },
  },
  {
    word: "Key",
    meaning: "The part of a record whose hash picks the partition.",
    chapter: "keys",
    beat: {
      do: [sendKey("user-42")],
      until: { kinds: ["producer.request"] },
      ink: newestRecord,
      say: "Key: user-42 sends this record to P1.",
    },
  },
  {
    word: "Broker",
    meaning: "A server that keeps copies of partitions on its disks.",
    chapter: "broker-crash",
    beat: { ink: "broker:2", say: "Broker: a row is one machine." },
  },
  {
    word: "Leader and follower",
    meaning: "The copy that takes the writes, and one that stands ready to.",
    chapter: "replication",
    beat: { ink: "rep:orders/1@2", say: "Leader and follower: the filled strip leads P1, and the outlined ones copy it." },
  },
  {
    word: "High watermark",
    meaning: "The first offset that is not known to be on every in-sync copy. Consumers read below it.",
    chapter: "replication",
    beat: {
      until: { kinds: ["log.appended"] },
      ink: newestRecord,
      say: "High watermark: the hatched record is above it, until it is copied.",
    },
  },
  {
    word: "Consumer group",
    meaning: "Consumers that divide a topic’s partitions, and together read all of it.",
    chapter: "groups",
    beat: { until: { kinds: ["commit.stored"] }, ink: "group:billing", say: "Consumer group: billing has one reader for each partition." },
  },
  {
    word: "Offset and lag",
    meaning: "A record’s number in its partition, and how far a group’s commit is behind the log end.",
    chapter: "offsets",
    beat: {
      do: [send(4, 1)],
      until: { kinds: ["producer.acked"] },
      ink: "group:billing",
      say: ({ billing }) => `Offset and lag: new records put billing ${billing?.lag} behind.`,
    },
  },
  {
    word: "Rebalance",
    meaning: "A group shares out its partitions anew, because members or partitions have changed.",
    chapter: "rebalancing",
    beat: {
      do: [members(2)],
      until: settledWith(2),
      ink: "cons:billing/C1",
      say: "Rebalance: C3 has left, and C1 now reads two partitions.",
    },
  },
];

const script: Script = { spec: shop({ partitions: 3, group: { members: 3, process_us: 100_000 } }), beats: WORDS.map(({ beat }) => beat) };

export function Glossary() {
  return (
    <>
      <p>These ten carry most talk about Kafka. The figure points at each in turn.</p>
      <Figure name="Ten words in one cluster" script={script} drawing={Cluster} />
      <dl class="words">
        {WORDS.map(({ word, meaning, chapter }) => (
          <div>
            <dt>
              <a class="link" href={`learn/${chapter}`}>
                {word}
              </a>
            </dt>
            <dd>{meaning}</dd>
          </div>
        ))}
      </dl>
      <Watch at="firstOrder">Watch them work together</Watch>
    </>
  );
}
