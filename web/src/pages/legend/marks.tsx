import type { ComponentChildren } from "preact";
import type { Cell } from "../../contract";
import { Crack, LostCell } from "../../marks/cell";
import { keyClass } from "../../marks/key";
import { ENVELOPE } from "../../marks/messages";
import { DecisionArrow, Diamond, Chip, MachineBox, RegistryMark, Ring, ConnectionLine } from "../../marks/shapes";
import { Strip, type StripProps } from "../../marks/strip";
import { isMarker, LsoLine } from "../../marks/transaction";

/** A legend entry. `picture` is 200 by 64 pixels. */
interface Mark {
  name: string;
  meaning: string;
  picture: ComponentChildren;
}

const RECORDS = ["ann", "bob", "ann", "cy", "bob", "dee", "ann", "cy", "ann", "bob"].map((key, offset): Cell => ({
  offset,
  rec: null,
  key,
  epoch: 0,
}));

const Leader = (props: Partial<StripProps>) => (
  <Strip x={0} y={32} pitch={26} height={26} first={0} end={7} cells={RECORDS} isLeader {...props} />
);
const Follower = (props: Partial<StripProps>) => <Leader height={18} isLeader={false} {...props} />;
const ACROSS = { from: { x: 0, y: 32 }, to: { x: 200, y: 32 } };

/** Returns the cells of a transaction that starts at offset 3. */
const transaction = (...kinds: Cell["txn"][]): Cell[] =>
  RECORDS.map((cell) => {
    const txn = kinds[cell.offset - 3];
    return { ...cell, txn, key: isMarker(txn) ? null : cell.key };
  });

const Ticked = ({ name }: { name: string }) => (
  <>
    <Leader y={43} />
    <path class="mark" d="M103 14v16M103 14h10" />
    <text x={118} y={18}>
      {name}
    </text>
  </>
);

function Broker({ left, problem }: { left: number; problem?: string }) {
  return (
    <>
      <MachineBox x={0} y={6} width={200} height={52} isDown={left === 0} />
      <Ring x={22} y={32} left={left} />
      <text class="name" data-kind="broker" x={36} y={problem ? 29 : 37}>
        Broker 1
      </text>
      <text class="bad" x={36} y={46}>
        {problem}
      </text>
    </>
  );
}

export const MARKS: Record<string, Mark[]> = {
  Components: [
    { name: "Broker", meaning: "A row that holds the broker’s replicas.", picture: <Broker left={0.84} /> },
    {
      name: "Session timeout",
      meaning: "A heartbeat fills the ring. An empty ring means that the session has expired.",
      picture: [1, 0.6, 0.18, 0].map((left, index) => <Ring x={8 + index * 30} y={32} left={left} />),
    },
    {
      name: "KRaft controller, coordinators",
      meaning: "A diamond, connected to the nodes from which it receives heartbeats.",
      picture: (
        <>
          <path class="pulse" d="M8 0V13M8 25V44" />
          <Ring x={8} y={19} left={0.9} />
          <Diamond x={8} y={50} />
          <text class="name" data-kind="control" x={24} y={55}>
            KRaft controller
          </text>
        </>
      ),
    },
    {
      name: "Schema Registry",
      meaning: "Its lines lead to the clients that register or look up schemas.",
      picture: (
        <>
          <path class="thread" d="M14 8H8.5q-8 0-8 8V42q0 8 8 8H22" />
          <text class="name" data-kind="producer" x={18} y={13}>
            Orders
          </text>
          <RegistryMark x={32} y={50} />
          <text class="label strong" data-kind="control" x={45} y={55}>
            Schema Registry
          </text>
        </>
      ),
    },
    {
      name: "Stream processor output",
      meaning: "An arrow from the processor to the leader of its output partition.",
      picture: <path class="bracket" d="M200 32H1m5-4-5 4 5 4" />,
    },
    {
      name: "Consumer",
      meaning: "Its session timeout, its name and its assigned partitions.",
      picture: (
        <>
          <Ring x={8} y={32} left={0.8} />
          <text class="name" data-kind="consumer" x={22} y={37}>
            C1
          </text>
          <Chip x={60} y={32} name="P0" />
          <Chip x={108} y={32} name="P1" />
        </>
      ),
    },
  ],
  Records: [
    {
      name: "Key",
      meaning: "A key always has the same color and letter: its initial. A key that you type gets two letters.",
      picture: <Leader />,
    },
    {
      name: "Numbered keys",
      meaning: "order-1001 is A, order-1002 is B, and so on. Small letters follow Z.",
      picture: <Leader cells={RECORDS.map((cell) => ({ ...cell, key: `order-${1001 + cell.offset}` }))} />,
    },
    {
      name: "Key and value",
      meaning: "A large cell spells out both. Click any cell for its headers and its journey.",
      picture: (
        <Leader pitch={64} height={40} end={3} captionsOf={(offset) => [["Oslo", "Rome", "Lima"][offset] ?? ""]} />
      ),
    },
    {
      name: "No key",
      meaning: "Gray cells have no key, or are too old for the drawing to know it.",
      picture: <Leader cells={[]} />,
    },
    {
      name: "Offsets",
      meaning: "The numbers above a log. Edges on its left stand for earlier records. Drag the log to see them.",
      picture: <Leader x={8} y={38} first={3} end={10} isNumbered />,
    },
    {
      name: "Tombstone",
      meaning: "A record with a null value. It deletes its key from a compacted topic.",
      picture: <Leader cells={RECORDS.map((cell) => ({ ...cell, is_tombstone: cell.offset === 4 }))} />,
    },
  ],
  Logs: [
    {
      name: "Leader",
      meaning: "The newest records of the leader replica, one per cell. Abbreviated as L.",
      picture: <Leader />,
    },
    {
      name: "Follower",
      meaning: "A replica of the same log, drawn smaller and lighter. Abbreviated as F.",
      picture: <Follower />,
    },
    {
      name: "Lagging follower",
      meaning: "The gap shows how many records it lacks. Outside the ISR, it is out of sync.",
      picture: (
        <>
          <Follower end={3} />
          <path class="late" d="M82 23.5h98M82 40.5h98" />
          <text class="mid" x={131} y={36}>
            212
          </text>
        </>
      ),
    },
    {
      name: "Compacted",
      meaning: "Compaction removed the record. Its offset is not reused.",
      picture: <Leader isGap={(offset) => offset < 3} />,
    },
    {
      name: "High watermark",
      meaning: "Consumers cannot read the hatched records beyond it yet.",
      picture: (
        <>
          <Leader y={17} hw={5} />
          <Follower y={47} end={5} />
          <path class="mark" d="M129 0V62" />
        </>
      ),
    },
    {
      name: "Leader epoch",
      meaning: "Marks the first offset that a new leader wrote.",
      picture: <Ticked name="epoch 5" />,
    },
    {
      name: "Segment",
      meaning: "Marks the start of a log file, which is named after its first offset.",
      picture: <Ticked name="segment 4" />,
    },
    {
      name: "ISR (in-sync replicas)",
      meaning: "The replicas that must have a record before an acks=all ack.",
      picture: (
        <>
          <Leader y={17} end={5} />
          <Follower y={47} end={5} />
          <path class="bracket" d="M140 4h5v52h-5" />
          <text class="label" x={154} y={34}>
            ISR
          </text>
        </>
      ),
    },
    {
      name: "Lag",
      meaning: "From the committed offset (filled) to the log end offset. The hollow triangle is the position.",
      picture: (
        <>
          <Leader end={3} />
          <Follower start={3} height={26} />
          <path class="bracket" d="M77 13v-6H181v6" />
          <path class="committed" d="M77 50l6 9H71z" />
          <path class="position" d="M129 51l5.5 8h-11z" />
        </>
      ),
    },
    {
      name: "Retention",
      meaning: "Deleted records are dotted. The remaining offsets do not change.",
      picture: (
        <>
          <path class="late" d="M0 19.5h76M0 44.5h76" />
          <Leader start={3} />
        </>
      ),
    },
  ],
  Transactions: [
    {
      name: "Open transaction",
      meaning: "These records are neither committed nor aborted yet.",
      picture: <Leader end={6} cells={transaction("open", "open", "open")} />,
    },
    {
      name: "Last stable offset (LSO)",
      meaning: "read_committed consumers stop at the first open transaction.",
      picture: (
        <>
          <Leader end={6} cells={transaction("open", "open", "open")} />
          <LsoLine x={77} top={8} bottom={56} />
        </>
      ),
    },
    {
      name: "Commit marker",
      meaning: "Commits the transaction’s records. It takes up one offset.",
      picture: <Leader cells={transaction("committed", "committed", "committed", "commit_marker")} />,
    },
    {
      name: "Abort marker",
      meaning: "Aborted records stay in the log. read_committed consumers skip them.",
      picture: <Leader cells={transaction("aborted", "aborted", "aborted", "abort_marker")} />,
    },
  ],
  Activity: [
    {
      name: "Record",
      meaning: "In flight, a square in its key’s color. The tracked record is outlined and labeled.",
      picture: (
        <>
          <ConnectionLine {...ACROSS} />
          <path class={`token ${keyClass("order-1002")}`} d="M30 27h10v10h-10z" />
          <g class="tracked">
            <rect class={`token ${keyClass("order-1003")}`} x={92} y={24.5} width={15} height={15} rx={2.5} />
          </g>
          <text class="label strong now" x={92} y={16}>
            order-1003
          </text>
        </>
      ),
    },
    {
      name: "Batch",
      meaning: "Records for one partition that are sent together.",
      picture: (
        <>
          <ConnectionLine {...ACROSS} />
          {["ann", "bob", "ann"].map((key, index) => (
            <rect class={`token ${keyClass(key)}`} x={76 + index * 11} y={27} width={10} height={10} />
          ))}
        </>
      ),
    },
    {
      name: "Fetch or schema request",
      meaning: "A follower fetches from its leader, or a client calls the Schema Registry.",
      picture: <circle class="request" cx={8} cy={32} r={3} />,
    },
    {
      name: "Message",
      meaning: "A Kafka request or response in flight, shown in slow motion and while paused.",
      picture: (
        <g class="message" transform="translate(10 32)">
          <path d={ENVELOPE} />
        </g>
      ),
    },
    {
      name: "Request and ack",
      meaning: "The line is highlighted until the ack, a check mark, returns.",
      picture: (
        <>
          <ConnectionLine {...ACROSS} isHighlighted />
          <path class="response" d="m61 32 3.5 3.5L71 28" />
        </>
      ),
    },
    {
      name: "Pending replication",
      meaning: "An in-sync follower has not fetched the record yet.",
      picture: (
        <>
          <path class="highlight-next" d="M4 32H150" />
          <rect class="highlight-open" x={156} y={22} width={24} height={20} rx={2.5} />
        </>
      ),
    },
    {
      name: "Leader election",
      meaning: "An arrow from the KRaft controller to the new leader.",
      picture: (
        <>
          <Ring x={22} y={8} left={0.9} />
          <Diamond x={22} y={58} />
          <DecisionArrow from={{ x: 22, y: 58 }} to={{ x: 22, y: 8 }} />
          <text class="name now" x={36} y={13}>
            Broker 2
          </text>
        </>
      ),
    },
    {
      name: "Reassigned partition",
      meaning: "A rebalance moved the partition to another consumer.",
      picture: (
        <>
          <Chip x={0} y={32} appearance="held-gone" />
          <path class="highlight-next" d="M48 32H106" />
          <Chip x={112} y={32} name="P2" appearance="held highlight-fill" />
        </>
      ),
    },
    {
      name: "Polled, not committed",
      meaning: "After a crash, these records are redelivered.",
      picture: (
        <>
          <Leader end={5} highlight={[3, 4]} />
          <Follower start={5} height={26} />
        </>
      ),
    },
    {
      name: "Selected",
      meaning: "The side panel shows its details and actions.",
      picture: (
        <>
          <rect class="picked" x={0.5} y={8.5} width={199} height={47} rx={8} />
          <Leader x={10} />
        </>
      ),
    },
  ],
  Faults: [
    {
      name: "Crashed, killed or shut down",
      meaning: "The process is not running.",
      picture: <Broker left={0} problem="crashed 9 s ago" />,
    },
    {
      name: "Frozen or slow",
      meaning: "The process is running, but responds late or not at all.",
      picture: <Broker left={0.3} problem="frozen" />,
    },
    {
      name: "Network partition",
      meaning: "Both sides are running, but messages are dropped.",
      picture: <ConnectionLine {...ACROSS} isCut />,
    },
    {
      name: "Not replicated",
      meaning: "Only a failed or replaced leader has this record.",
      picture: (
        <>
          <Leader end={5} />
          <rect class="orphan on-disk" x={104.75} y={19.75} width={24} height={24.5} rx={2.5} />
        </>
      ),
    },
    {
      name: "Lost",
      meaning: "The record was acknowledged, but is no longer in the leader’s log.",
      picture: (
        <>
          <Leader end={4} />
          <LostCell x={104} y={19} width={24} height={26} />
        </>
      ),
    },
    {
      name: "Corrupt",
      meaning: "The record’s batch is damaged on this replica’s disk, so its CRC is wrong.",
      picture: (
        <>
          <Leader end={4} />
          <Crack x={52} y={19} width={24} height={26} />
        </>
      ),
    },
  ],
};
