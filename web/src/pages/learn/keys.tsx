import { FigureWithSetting } from "../../guide/figure";
import { Logs } from "../../guide/logs";
import { allWritten, type NarrationStep, type Script, sendKey, shop } from "../../guide/script";
import { CommonBelief, Watch } from "../../guide/prose";

const order = (key: string, count: number, text: (partition: string) => string): NarrationStep => ({
  do: [sendKey(key, count)],
  until: allWritten,
  highlight: `key:${key}`,
  text: ({ last }) => text(last("producer.partitioned").d.part.replace("orders/", "P")),
});

const script = (partitions: string): Script => ({
  spec: shop({ partitions: Number(partitions), rf: 1 }),
  narrationSteps: [
    { do: ["cy", "dee", "ida", "lea", "gus"].map((key) => sendKey(key)), until: allWritten },
    order("ann", 1, (partition) => `Ann orders. The hash of her key points to ${partition}.`),
    order("bob", 1, (partition) => `Bob orders. By the hash of his key, it goes to ${partition}.`),
    order(
      "ann",
      1,
      (partition) => `Ann orders again. The hash is the same, so it goes to ${partition}, behind her first.`,
    ),
    order(
      "joe",
      5,
      (partition) => `Joe is a big customer, and sends five. ${partition} gets them all, however idle the rest.`,
    ),
  ],
});

export function Keys() {
  return (
    <>
      <p>
        “Order placed” must be read before “order cancelled”, so both must go to the same partition. Give them the same
        key: the number of the order, the customer or the account. The producer turns the key into a partition, without
        asking anybody.
      </p>
      <p class="formula">
        <code>(murmur2(key) &amp; 0x7fffffff) % partitions</code>
      </p>
      <p>
        It hashes the key’s bytes, clears the sign bit, and takes the remainder. While the number of partitions stays
        the same, so does the answer.
      </p>
      <FigureWithSetting
        name="Keys choose partitions"
        script={script}
        drawing={(props) => <Logs {...props} showsKeys />}
        setting="Partitions"
        values={["3", "4"]}
        rule={(choice) => <>The topic has {choice} partitions.</>}
      />
      <CommonBelief>
        that every client puts a key in the same place. Java uses murmur2. Clients built on librdkafka use CRC32 unless
        told otherwise.
      </CommonBelief>
      <p>
        A record without a key may go anywhere. The producer sticks to one partition for about a batch, then picks
        another. That makes fewer, larger requests than taking turns would, and evens out over time.
      </p>
      <Watch at="twoHashes">Watch two clients disagree about a key</Watch>
      <h2>When one key is too busy</h2>
      <p>
        A hash spreads keys, not traffic. If one customer causes most orders, one partition gets most records, and its
        broker and its consumer do most of the work. That is a hot partition. More partitions or more consumers do not
        cool it.
      </p>
      <p>
        A finer key does: the order id instead of the customer id, or the customer id with a random suffix. That
        customer’s records then lose their ordering. So choose the smallest thing whose records must stay in order.
      </p>
      <Watch at="hotKey">Watch one key overload a partition</Watch>
    </>
  );
}
