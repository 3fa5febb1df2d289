import type { StageProps } from "../../frame/scene";
import { Sized } from "../../marks/drawing";
import { Pipeline } from "./pipeline";
import { Steps, Sum } from "./sum";
import { tripOf } from "./trip";
import "./produce.css";

/** The ink is always the record that the view follows. */
export default function Stage({ view }: Pick<StageProps, "view">) {
  const [trip, { producers, topics }] = [tripOf(view), view.state];
  const producer = producers.find(({ id }) => id === trip.sent?.d.prod) ?? producers[0];
  const topic = topics.find(({ id }) => id === producer?.topic);
  if (!producer || !topic) return null;
  return (
    <>
      <Steps trip={trip} />
      <Sum trip={trip} partitions={topic.partitions.length} />
      <Sized>{(width) => <Pipeline view={view} trip={trip} producer={producer} width={width} />}</Sized>
    </>
  );
}
