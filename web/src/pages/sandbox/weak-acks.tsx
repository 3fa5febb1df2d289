// Leads the user to the loss that acks=1 and acks=0 allow. A plain crash almost never causes one.

import { brokerProblem, isCutOff } from "../../cluster/entities";
import type { Partition, Producer, State, Topic } from "../../contract";
import { useActionError, type Action } from "../../controls/action";
import { firstError } from "../../simulation/change";
import { count, SECOND } from "../../text/format";
import type { SandboxContext } from "./context";

/** Longer than the highest `linger.ms` on offer, so that the leader has the record afterwards. */
const SEND_US = 2.5 * SECOND;

type Props = SandboxContext & { topic: Topic; producer: Producer };

export function WeakAcks(props: Props) {
  const [attempt, errorMessage] = useActionError();
  const step = props.producer.config.acks !== "all" && nextStep(props);
  if (!step) return null;

  const { text, action } = step;
  return (
    <p class="pending">
      {text}{" "}
      {action && (
        <button class="word" onClick={() => void attempt(() => action.run())}>
          {action.label}
        </button>
      )}
      {action && "."}
      {errorMessage}
    </p>
  );
}

/** Returns the number of records that only the leader has. */
function unreplicated({ leader, leo, replicas }: Partition): number {
  const followers = replicas.filter(({ id }) => id !== leader);
  return leo - Math.max(...followers.map((follower) => follower.leo ?? 0));
}

const leaderOf = ({ brokers }: State, partition: Partition) => brokers.find(({ id }) => id === partition.leader);

/** Derives the step from the state, so that it also applies if the user has used the scissors and switches. */
function nextStep({ player, state, topic, producer }: Props): { text: string; action?: Action } | undefined {
  const replicated = topic.partitions.filter(({ isr }) => isr.length > 1);

  for (const partition of replicated) {
    const [leader, atRisk] = [leaderOf(state, partition), unreplicated(partition)];
    if (!leader || atRisk <= 0 || (leader.is_running && !isCutOff(leader.faults, "brokers"))) continue;

    const text = `${producer.id} counts ${count(atRisk, "record")} in P${partition.id} as written that only Broker ${leader.id} has.`;
    if (!leader.is_running)
      return { text: `${text} Once the broker’s session has expired, a follower takes over without that data.` };

    const crash = () =>
      player.command({ type: "fault", fault: "crash", target: `broker:${leader.id}` }).finally(() => player.play());
    return { text, action: { label: `Crash Broker ${leader.id}`, run: crash } };
  }

  const [partition] = replicated;
  if (!partition || state.brokers.some((broker) => brokerProblem(broker))) return;
  const isolate = () =>
    firstError(
      player.command(
        { type: "fault", fault: "cut", target: `broker:${partition.leader}`, from: "brokers" },
        { type: "send", prod: producer.id, partition: partition.id },
      ),
      player.advance(SEND_US),
    );
  return {
    text: `With acks=${producer.config.acks}, a crash loses what the followers have not fetched. They take only milliseconds, so to see a loss, first`,
    action: { label: `cut Broker ${partition.leader} off from them`, run: isolate },
  };
}
