import { RecordFields } from "../../guide/controls";
import { Figure } from "../../guide/figure";
import { CommonBelief, Definition, Definitions, InOttla, Link } from "../../guide/prose";
import { RecordParts } from "../../guide/record-parts";
import { allAcked, ordersSpec, type Script, sendRecord } from "../../guide/script";

const script: Script = {
  spec: ordersSpec({ brokers: 1 }),
  narrationSteps: [
    { do: [sendRecord("bob", "1 scone"), sendRecord("cy", "3 cups")], until: allAcked },
    {
      do: [sendRecord("ann", "2 teas", { source: "web" })],
      until: { kinds: ["producer.batched"] },
      text: "The application has supplied a key, a value and a header. The producer has added the time.",
    },
    {
      until: { kinds: ["producer.acked"] },
      text: "The broker has appended the record and assigned its offset. Nothing else has changed.",
    },
    {
      do: [sendRecord("ann", "1 café")],
      prediction: {
        question: "A second record has the key “ann”. What happens to the first?",
        choices: ["it stays", "it is overwritten", "it is marked as deleted"],
        answer: "it stays",
      },
      until: allAcked,
      text: "The same key again makes a second record. Its value has six characters but seven bytes, because é takes two.",
    },
    { do: [sendRecord(null, "shop closed")], until: allAcked, text: "A record does not need a key." },
  ],
};

export function Records() {
  return (
    <>
      <p>
        What does a broker know about the order that it has just stored? Almost nothing. It never interprets a record’s
        content, so the same broker can carry JSON, images or encrypted bytes. A record has only these parts:
      </p>
      <Definitions>
        <Definition term="Value">The content: any bytes, or null.</Definition>
        <Definition term="Key">
          Optional bytes that say what the record is about, such as a customer. Many records can have the same key.
        </Definition>
        <Definition term="Headers">
          Optional pairs of a name and bytes, such as a trace ID. A consumer can read them without decoding the value.
        </Definition>
        <Definition term="Timestamp">
          Milliseconds since 1970. By default, it comes from the producer’s clock.
        </Definition>
        <Definition term="Offset">The record’s place in its partition. The broker assigns it.</Definition>
      </Definitions>
      <Figure
        name="The parts of a record"
        claims={["a record keeps its offset"]}
        script={script}
        drawing={RecordParts}
        controls={<RecordFields initial={["ann", "1 cake"]} />}
      />
      <CommonBelief>
        that the key identifies a record, as in a database. You cannot look a record up by its key. Its address is its
        topic, partition and offset.
      </CommonBelief>
      <p>
        The offset defines the order, and the timestamp does not. Two producers’ clocks can disagree, and an application
        can set the timestamp itself, so a later record can have an earlier time. With the topic setting{" "}
        <code>message.timestamp.type=LogAppendTime</code>, the broker’s clock is used instead.
      </p>
      <h2>Records travel in batches</h2>
      <p>
        A record is never sent or stored by itself. The producer packs one or more records for the same partition into a{" "}
        <i>batch</i>. The batch starts with 61 bytes that its records share, including the first offset, the first
        timestamp and a checksum. Each record stores only its distance from that offset and that timestamp, which often
        takes one byte each.
      </p>
      <p>
        By default, a broker rejects a batch that is larger than about 1 MiB (<code>max.message.bytes</code>). To send a
        video, store it elsewhere and put its address in the value.
      </p>
      <InOttla>
        Batches have the same format, byte for byte. If you want a broker to look inside values, you can make it check
        them against a <Link to="learn/schemas">schema</Link>, which Apache Kafka’s brokers cannot do. In the figures,
        each record also has a header with a serial number, by which the page follows it.
      </InOttla>
    </>
  );
}
