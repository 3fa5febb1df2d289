import { duration } from "../text/format";
import { allAcked, type NarrationStep, fault, heal, type Moment, newestRecord, send } from "./script";

/** Returns the steps of a failover: the leader of a partition with three replicas crashes, is replaced, and rejoins. */
export function failover({ partition: id, leader }: { partition: number; leader: number }): NarrationStep[] {
  const [broker, part] = [`broker:${leader}`, `orders/${id}`];
  const leaderReplica = ({ partition }: Moment) => `rep:${part}@${partition(id).leader}`;
  return [
    {
      until: { kinds: ["heartbeat.received"], d: { from: broker } },
      highlight: leaderReplica,
      text: `Broker ${leader} is the leader of P${id}. Each ring shows the time left in a broker’s session. Heartbeats refill the ring.`,
    },
    {
      do: [fault("crash", broker)],
      until: 100_000,
      text: `Broker ${leader} crashes. The controller has not detected the failure yet, so no other replica can take over.`,
    },
    {
      until: { kinds: ["heartbeat.missed"], d: { from: broker } },
      highlight: "ctrl:active",
      text: ({ last }) =>
        `The controller has received no heartbeat for ${duration(last("heartbeat.missed").d.session_us)}, so the broker’s session expires.`,
    },
    { until: { kinds: ["leader.elected"], d: { part } } },
    {
      highlight: leaderReplica,
      text: ({ partition }) =>
        `The controller fences Broker ${leader} and elects Broker ${partition(id).leader} from the ISR. P${id} is available again.`,
    },
    {
      do: [send(1, id)],
      until: allAcked,
      highlight: newestRecord,
      text: ({ state }) =>
        `The producer refreshes its metadata and sends its next record to the new leader. Acknowledged records lost: ${state.ledger.lost_acked}.`,
    },
    {
      do: [heal(broker)],
      until: { kinds: ["isr.expanded"], d: { part } },
      highlight: `rep:${part}@${leader}`,
      prediction: {
        question: "The leader crashes, is replaced, and restarts. What is its role then?",
        choices: ["leader", "follower", "none"],
        answer: ({ partition }) => (partition(id).leader === leader ? "leader" : "follower"),
      },
      text: `Broker ${leader} restarts as a follower, fetches the record that it missed, and rejoins the ISR.`,
    },
  ];
}
