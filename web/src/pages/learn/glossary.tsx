import { Cluster } from "../../guide/drawings";
import { Figure } from "../../guide/figure";
import { Watch } from "../../guide/prose";
import { type Beat, members, newestRecord, type Script, send, sendKey, settledWith, shop } from "../../guide/script";
import { SECOND } from "../../words/format";
import { GLOSSARY, type Word, WORDS } from "../../words/glossary";

/** What shows each word in the figure. */
const BEATS: Record<Word, Beat> = {
  Producer: { do: [send(12)], until: 4 * SECOND, ink: "prod:checkout", say: "Producer: checkout writes the orders." },
  Topic: { ink: "topic:orders", say: "Topic: all three columns together are orders." },
  Partition: { ink: "part:orders/1", say: "Partition: a column is one log, with a copy on each broker." },
  Key: {
    do: [sendKey("user-42")],
    until: { kinds: ["producer.request"] },
    ink: newestRecord,
    say: "Key: user-42 sends this record to P1.",
  },
  Broker: { ink: "broker:2", say: "Broker: a row is one machine." },
  "Leader and follower": { ink: "rep:orders/1@2", say: "Leader and follower: the filled strip leads P1, and the outlined ones copy it." },
  "High watermark": {
    until: { kinds: ["log.appended"] },
    ink: newestRecord,
    say: "High watermark: the hatched record is above it, until it is copied.",
  },
  "Consumer group": {
    until: { kinds: ["commit.stored"] },
    ink: "group:billing",
    say: "Consumer group: billing has one reader for each partition.",
  },
  "Offset and lag": {
    do: [send(4, 1)],
    until: { kinds: ["producer.acked"] },
    ink: "group:billing",
    say: ({ billing }) => `Offset and lag: new records put billing ${billing?.lag} behind.`,
  },
  Rebalance: {
    do: [members(2)],
    until: settledWith(2),
    ink: "cons:billing/C1",
    say: "Rebalance: C3 has left, and C1 now reads two partitions.",
  },
};

const script: Script = {
  spec: shop({ partitions: 3, group: { members: 3, process_us: 100_000 } }),
  beats: WORDS.map((word) => BEATS[word]),
};

export function Glossary() {
  return (
    <>
      <p>These ten carry most talk about Kafka. The figure points at each in turn.</p>
      <Figure name="Ten words in one cluster" script={script} drawing={Cluster} />
      <dl class="words">
        {WORDS.map((word) => (
          <div>
            <dt>
              <a class="link" href={`learn/${GLOSSARY[word].chapter}`}>
                {word}
              </a>
            </dt>
            <dd>{GLOSSARY[word].meaning}</dd>
          </div>
        ))}
      </dl>
      <Watch at="firstOrder">Watch them work together</Watch>
    </>
  );
}
