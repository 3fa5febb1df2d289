import { CommandButton, SendButton } from "../../guide/controls";
import { Disks } from "../../guide/disks";
import { FigureWithSetting } from "../../guide/figure";
import { CommonBelief, Definition, Definitions, InOttla, Link } from "../../guide/prose";
import { allAcked, fault, heal, type Moment, ordersSpec, type Script, send } from "../../guide/script";
import { docsLink } from "../../shell/site";
import { SECOND } from "../../text/format";

const SETTING = "ottla.flush.before.ack";

const blackout = [1, 2, 3].map((id) => fault("power_loss", `broker:${id}`));

const isBackInSync = ({ partition }: Moment) =>
  partition(0).isr.length === 3 && partition(0).replicas.every(({ leo }) => leo === partition(0).leo);

function script(flushesBeforeAck: string): Script {
  const isFlushed = flushesBeforeAck === "true";
  return {
    spec: ordersSpec({ topic: { "min.insync.replicas": "2", [SETTING]: flushesBeforeAck } }),
    narrationSteps: [
      {
        do: [send(4)],
        until: allAcked,
        text: `Four records are acknowledged with acks=all. They are on ${isFlushed ? "all three disks" : "no disk"}.`,
      },
      {
        do: [fault("power_loss", "broker:3")],
        until: SECOND,
        highlight: "broker:3",
        text: `Broker 3 loses power. ${isFlushed ? "Its disk keeps the records" : "Its memory is erased"}.`,
      },
      {
        do: [heal("broker:3")],
        until: (moment) => !moment.state.brokers[2]?.is_fenced && isBackInSync(moment),
        highlight: "broker:3",
        text: `It restarts${isFlushed ? "" : ", fetches the records from the leader,"} and is in sync again. Nothing is lost.`,
      },
      { do: blackout, until: SECOND, text: "Now all three machines lose power at the same moment." },
      { do: [heal("cluster")], until: { kinds: ["leader.elected"] } },
      {
        until: isBackInSync,
        prediction: {
          question: "All three machines lose power after the acks. How many of the four records are lost?",
          choices: ["0", "1", "4"],
          answer: ({ state }) => `${state.ledger.lost_acked}`,
        },
        text: ({ state }) =>
          `The brokers return with what was on their disks. Acknowledged records lost: ${state.ledger.lost_acked}.`,
      },
    ],
  };
}

export function Fsync() {
  return (
    <>
      <p>
        The producer has its ack, with <code>acks=all</code>. On how many disks is the record now? Possibly on none.
      </p>
      <p>
        When a broker writes to a file, the operating system copies the bytes into the <i>page cache</i>, a part of
        memory, and reports success. It writes them to the disk later; Linux waits for up to about 30 seconds. A program
        that cannot wait calls <i>fsync</i>, which returns when the bytes are on the disk. Kafka calls this a{" "}
        <i>flush</i>, and by default it does not flush before an ack. The figure shows the worst case, in which the
        operating system has not written anything yet.
      </p>
      <FigureWithSetting
        name="A power loss erases the page cache"
        claims={["a power loss keeps only what is on the disk"]}
        script={script}
        drawing={Disks}
        controls={
          <>
            <SendButton />
            <CommandButton label="Cut all power" commands={blackout} />
          </>
        }
        setting={SETTING}
        values={["false", "true"]}
        rule={(choice) => <>Flush before the ack: {choice}. Kafka’s default is false, and Ottla’s is true.</>}
      />
      <CommonBelief>
        that killing a broker loses what it has not flushed. The page cache belongs to the operating system, and
        outlives the broker’s process.
      </CommonBelief>
      <p>
        In Kafka, an ack therefore means that the record is in the memory of several machines. Kafka relies on these
        machines not failing together. With three replicas, <code>acks=all</code> and <code>min.insync.replicas=2</code>
        :
      </p>
      <Definitions>
        <Definition term="A process crashes">Nothing that it wrote is lost.</Definition>
        <Definition term="One machine loses power">
          It loses its unflushed records, and fetches them from the leader when it returns.
        </Definition>
        <Definition term="Several lose power">
          If they include every in-sync replica, acknowledged records can be lost.
        </Definition>
      </Definitions>
      <h2>Two ways to be safer</h2>
      <p>
        The usual one is to keep the replicas from sharing a power supply. Set <code>broker.rack</code> to each broker’s
        rack or availability zone, and Kafka spreads the replicas of a new partition across them.
      </p>
      <p>
        The other is the topic setting <code>flush.messages=1</code>. Every replica then flushes each batch before it
        counts toward an ack, so every write waits for the disks. The controllers always work this way, because Raft
        requires it.
      </p>
      <InOttla>
        The default is the opposite: an ack, even with <code>acks=1</code>, means that every in-sync replica has flushed
        the record, and no consumer sees it earlier. One fsync covers all the partitions on a disk, where Apache Kafka
        needs one per partition. <code>{SETTING}=false</code> gives Kafka’s behaviour, which temporary nodes and this
        guide’s other figures have. After all replicas have crashed, Ottla’s controller compares their logs and elects
        the most complete one, where Kafka’s elects the last leader. See{" "}
        <Link to={docsLink("concepts/durability")}>Durability</Link>.
      </InOttla>
    </>
  );
}
