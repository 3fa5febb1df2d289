import { CommonBelief, InOttla, Link } from "../../guide/prose";
import { REPOSITORY } from "../../shell/site";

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
        The design is the same, but zero copy is used only on Linux, and not for small reads, which are cheaper to copy.{" "}
        <Link to={`${REPOSITORY}/blob/main/docs/performance.md`}>Performance</Link> compares the two systems. The
        figure’s requests and sizes are real, but its network and disks are simulated, so it is not a benchmark.
      </InOttla>
    </>
  );
}
