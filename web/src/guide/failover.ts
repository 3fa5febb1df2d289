import { duration } from "../words/format";
import { allWritten, type Beat, fault, heal, type Moment, newestRecord, send } from "./script";

/** The leader of a partition with three replicas crashes, is replaced, and returns. */
export function failover({ partition: id, leader }: { partition: number; leader: number }): Beat[] {
  const [broker, part] = [`broker:${leader}`, `orders/${id}`];
  const whoLeads = ({ partition }: Moment) => `rep:${part}@${partition(id).leader}`;
  return [
    {
      until: { kinds: ["heartbeat.received"], d: { from: broker } },
      ink: whoLeads,
      say: `Broker ${leader} leads. Each ring fills when the controller hears that broker’s heartbeat.`,
    },
    {
      do: [fault("crash", broker)],
      until: 100_000,
      say: `Broker ${leader} stops. The controller cannot tell dead from late, so it waits.`,
    },
    {
      until: { kinds: ["heartbeat.missed"], d: { from: broker } },
      ink: "ctrl:active",
      say: ({ last }) => `No heartbeat for ${duration(last("heartbeat.missed").d.session_us)}. Only now does the controller act.`,
    },
    { until: { kinds: ["leader.elected"], d: { part } } },
    {
      ink: whoLeads,
      say: ({ partition }) => `Broker ${partition(id).leader} was in sync and is elected. P${id} is available again.`,
    },
    {
      do: [send(1, id)],
      until: allWritten,
      ink: newestRecord,
      say: ({ state }) => `The producer finds the new leader and writes on. Acknowledged records lost: ${state.ledger.lost_acked}.`,
    },
    {
      do: [heal(broker)],
      until: { kinds: ["isr.expanded"], d: { part } },
      ink: `rep:${part}@${leader}`,
      say: `Broker ${leader} returns as a follower, copies what it missed, and is in sync again.`,
    },
  ];
}
