import { KeyField } from "../../guide/controls";
import { FigureWithSetting } from "../../guide/figure";
import { Logs } from "../../guide/logs";
import { allAcked, type NarrationStep, type Script, sendKey, ordersSpec } from "../../guide/script";
import { CommonBelief, Link, Watch } from "../../guide/prose";

const order = (key: string, count: number, text: (partition: string) => string): NarrationStep => ({
  do: [sendKey(key, count)],
  until: allAcked,
  highlight: `key:${key}`,
  text: ({ last }) => text(last("producer.partitioned").d.part.replace("orders/", "P")),
});

const script = (partitions: string): Script => ({
  spec: ordersSpec({ partitions: Number(partitions), rf: 1 }),
  narrationSteps: [
    { do: ["cy", "dee", "ida", "lea", "gus"].map((key) => sendKey(key)), until: allAcked },
    order("ann", 1, (partition) => `The producer sends a record with the key “ann”. Its hash maps to ${partition}.`),
    order("bob", 1, (partition) => `The key “bob” has a different hash, which maps to ${partition}.`),
    order(
      "ann",
      1,
      (partition) =>
        `The second record for “ann” has the same hash, so it is appended to ${partition}, after the first.`,
    ),
    {
      ...order(
        "joe",
        5,
        (partition) =>
          `All five records for the busy key “joe” go to ${partition}, regardless of the load on each partition.`,
      ),
      prediction: {
        question: "Five records in a row have the key “joe”. Where do they go?",
        choices: ["to one partition", "to each partition in turn", "to the emptiest partition"],
        answer: "to one partition",
      },
    },
  ],
});

export function Keys() {
  return (
    <>
      <p>
        A producer can attach a <i>key</i> to a record, such as a customer ID, an order ID or an account number. The
        producer’s <i>partitioner</i> computes the partition from the key:
      </p>
      <p class="formula">
        <code>partition = (murmur2(key) &amp; 0x7fffffff) % number_of_partitions</code>
      </p>
      <p>
        It hashes the key’s bytes, clears the sign bit, and takes the remainder. As long as the number of partitions
        does not change, the same key always maps to the same partition. All records for that key therefore stay in
        order: “order placed” is read before “order canceled”. Type any key into the figure, or clear the field to send
        a record without one.
      </p>
      <FigureWithSetting
        name="Keys determine partitions"
        claims={["one key, one partition"]}
        script={script}
        drawing={(props) => <Logs {...props} showsFormula />}
        controls={<KeyField initial="zoe" />}
        setting="Partitions"
        values={["3", "4"]}
        rule={(choice) => <>The topic has {choice} partitions.</>}
      />
      <CommonBelief>
        that all clients map a key to the same partition. The Java client uses murmur2, but clients built on librdkafka
        use CRC32 by default.
      </CommonBelief>
      <p>
        Records without a key are spread across partitions to balance the load. The default is <i>sticky</i>{" "}
        partitioning: the producer sends about one batch to a partition, then switches to another. That results in
        fewer, larger requests than round-robin partitioning, which you can select explicitly.
      </p>
      <Watch at="twoHashes">Watch two clients map one key to different partitions</Watch>
      <h2>Hot partitions</h2>
      <p>
        A hash distributes keys evenly, but not traffic. If one very large customer places most orders, that key’s
        partition becomes a <i>hot partition</i>. One broker and one consumer do most of the work while the others are
        nearly idle. Adding partitions or consumers does not help.
      </p>
      <p>
        Choosing a key with enough variety is one of the most important design decisions in Kafka. Use the order ID
        instead of the customer ID, or add a random suffix to the hot key (<i>salting</i>). In both cases, that
        customer’s records are no longer ordered relative to each other.
      </p>
      <Watch at="hotKey">Watch one key overload a partition</Watch>
      <h2>How a record reaches the log</h2>
      <ol>
        <li>
          The <b>serializer</b> converts the key and the value to bytes. It can validate them against a schema from the{" "}
          <Link to="learn/schemas">Schema Registry</Link>.
        </li>
        <li>
          The <b>partitioner</b> selects a partition.
        </li>
        <li>
          The <b>accumulator</b> collects records in one batch per partition, until the batch reaches{" "}
          <code>batch.size</code> (16 KiB) or has waited for <code>linger.ms</code> (5 ms).
        </li>
        <li>
          The <b>sender</b> sends the batch in a produce request to the partition’s <i>leader</i>, the broker that
          handles its writes.
        </li>
        <li>
          The <b>leader</b> assigns the next offsets and appends the batch to its current segment file.
        </li>
        <li>
          The <b>followers</b> on other brokers fetch the batch, and the leader acknowledges it to the producer. The
          next chapter describes this step.
        </li>
      </ol>
      <p>
        <a class="watch" href="explore/produce">
          Send your own record through these steps
        </a>
      </p>
    </>
  );
}
