import { consumerOf, isGroupApi, isTransactionApi, memberId } from "../cluster/entities";
import type { Event, Group, GroupOffset, Part } from "../contract";
import { Flights, type Flight } from "../marks/flights";
import { Messages, type MessageRoute } from "../marks/messages";
import type { Passed } from "../simulation/view";
import type { consumerPaths } from "./offset-holders";

interface ConsumerTrafficProps {
  group: Group;
  offsets: GroupOffset;
  /** The partitions that the drawing shows. */
  input: Part;
  output?: Part;
  passed: Passed;
  paths: ReturnType<typeof consumerPaths>;
}

/** Draws the records and messages between a partition's consumer and its logs and coordinators. */
export function ConsumerTraffic({ group, offsets, input, output, passed, paths }: ConsumerTrafficProps) {
  const member = consumerOf(group, offsets);
  const consumer = member && memberId(group, member);
  const flightOf = ({ kind, d, node }: Event): Flight | null => {
    if (node !== consumer) return null;
    if (kind === "consumer.polled" && d.part === input) return { path: paths.fromInput };
    return kind === "producer.request" && d.part === output ? { path: paths.toOutput } : null;
  };
  const route: MessageRoute = (client, _, message) => {
    if (client !== consumer) return null;
    if (message.api === "Fetch") return paths.toInput;
    if (message.api === "Produce") return output && paths.toOutput;
    if (isTransactionApi(message)) return paths.toTransactionCoordinator;
    return isGroupApi(message) ? paths.toCoordinator : null;
  };
  return (
    <>
      <Flights view={passed} route={flightOf} />
      <Messages view={passed} route={route} />
    </>
  );
}
