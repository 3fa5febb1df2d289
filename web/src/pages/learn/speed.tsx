import { useContext } from "preact/hooks";
import { CommandContext } from "../../controls/commands";
import { Slider } from "../../controls/slider";
import { Batches, sentBatches } from "../../guide/batches";
import { StateContext } from "../../guide/controls";
import { Figure } from "../../guide/figure";
import { CommonBelief, InOttla, Link } from "../../guide/prose";
import { type Moment, type NarrationStep, ordersSpec, type Script, set } from "../../guide/script";
import { docsLink } from "../../shell/site";
import { count, duration, SECOND } from "../../text/format";

function describeLatestBatch(moment: Moment): string {
  const [batch] = sentBatches(moment);
  if (!batch) return "The producer is filling a batch.";
  const { recs, bytes, waited_us } = batch;
  const cost = count(Math.round(bytes / recs.length), "byte");
  return `The last request carried ${count(recs.length, "record")} after ${duration(waited_us)}, at ${cost} per record.`;
}

const linger = (ms: number, effect: string): NarrationStep => ({
  do: [set("prod:checkout", "linger.ms", `${ms}`)],
  until: 2.4 * SECOND,
  text: (moment) => `With linger.ms=${ms}, ${effect}. ${describeLatestBatch(moment)}`,
});

const script: Script = {
  spec: ordersSpec({ brokers: 1, rate: 20 }),
  narrationSteps: [
    linger(5, "a slow producer rarely finds a second record in time"),
    linger(100, "records start to share a header and a request"),
    {
      ...linger(500, "the broker handles far fewer requests"),
      prediction: {
        question: "The producer sends 20 records per second. How many share a batch with linger.ms=500?",
        choices: ["1", "about 10", "about 20", "about 500"],
        answer: "about 10",
      },
    },
  ],
  keepsRunning: true,
  narrate: describeLatestBatch,
};

function Sliders() {
  const send = useContext(CommandContext);
  const producer = useContext(StateContext)?.producers[0];
  return (
    <>
      <Slider
        name="linger.ms"
        value={Number(producer?.config["linger.ms"] ?? 5)}
        values={[0, 5, 50, 100, 250, 500]}
        format={(ms) => `linger.ms=${ms}`}
        onChange={(ms) => send?.(set("prod:checkout", "linger.ms", `${ms}`))}
      />
      <Slider
        name="Records per second"
        value={producer?.rate ?? 20}
        values={[2, 5, 10, 20, 40]}
        format={(rate) => `${rate} records/s`}
        onChange={(rate) => send?.(set("prod:checkout", "rate", rate))}
      />
    </>
  );
}

export function Speed() {
  return (
    <>
      <p>
        Kafka stores every record in files, on several machines, and one broker can still take hundreds of megabytes per
        second. It has no clever data structure. It is fast because of the work that it leaves out.
      </p>
      <h2>It pays per batch</h2>
      <p>
        A request costs about as much for one small record as for a hundred: a round trip, a write to a file, and the
        fetches of the followers. So the producer waits for up to <code>linger.ms</code> (5 ms) for more records for the
        same partition, and sends them as one batch. The busier the producer is, the fuller its batches are, up to{" "}
        <code>batch.size</code> (16 KiB).
      </p>
      <Figure
        name="Records share a batch"
        claims={["a batch has one header"]}
        script={script}
        drawing={Batches}
        controls={<Sliders />}
      />
      <h2>It compresses once</h2>
      <p>
        One order hardly compresses, but a hundred orders repeat the same field names a hundred times. With{" "}
        <code>compression.type</code> set to <code>lz4</code> or <code>zstd</code>, for example, the producer compresses
        each batch as a whole. The leader unpacks the batch to validate it, but stores the compressed bytes. They stay
        compressed on the disks and on the network, all the way to the consumer. Compression is off by default.
      </p>
      <h2>It only appends</h2>
      <CommonBelief>
        that Kafka’s I/O is always sequential. It is sequential within each partition. Thousands of busy partitions on
        one disk scatter the writes again.
      </CommonBelief>
      <p>
        A database updates indexes all over its disk. A broker adds bytes to the end of a file, and consumers read that
        file from front to back. Such <i>sequential I/O</i> is what disks do best, and an append takes as long in a log
        of a terabyte as in an empty one. Reading changes nothing, and retention deletes whole files.
      </p>
      <h2>It rarely waits for the disk</h2>
      <p>
        A write goes to the page cache, and <Link to="learn/fsync">the ack does not wait for a flush</Link>. Followers
        and most consumers read records that were written moments ago, which are still in that cache. A cluster whose
        consumers keep up may not read from its disks at all. A consumer that replays last week does, and can slow the
        others down.
      </p>
      <h2>It does not touch what it serves</h2>
      <CommonBelief>
        that Kafka always uses zero copy. With TLS, the broker has to read the bytes in order to encrypt them.
      </CommonBelief>
      <p>
        A batch has the same format in a file as on the network, so there is nothing to convert. The broker calls{" "}
        <code>sendfile</code>, which tells the operating system to send a range of a file straight from the page cache.
        The bytes never enter the broker’s own memory. This is called <i>zero copy</i>.
      </p>
      <InOttla>
        By default, an ack does wait for a flush, which all the partitions on a disk share. The rest of the design is
        the same, but zero copy is used only on Linux, and not for small reads, which are cheaper to copy.{" "}
        <Link to={docsLink("reference/performance")}>Performance</Link> compares the two systems. The figure’s requests
        and sizes are real, but its network and disks are simulated, so it is not a benchmark.
      </InOttla>
    </>
  );
}
