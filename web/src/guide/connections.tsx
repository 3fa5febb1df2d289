import { useContext } from "preact/hooks";
import type { Command, Partition, Producer } from "../contract";
import { CommandContext } from "../controls/commands";
import { Controls, DrawnButton } from "../marks/controls";
import { Drawing, Selectable, Sized } from "../marks/drawing";
import { Flights } from "../marks/flights";
import { curve, type Point } from "../marks/geometry";
import { Messages } from "../marks/messages";
import { MachineBox } from "../marks/shapes";
import { Strip } from "../marks/strip";
import { count } from "../text/format";
import { partitionOf } from "../text/names";
import type { DrawingProps } from "./figure";
import { fault, heal } from "./script";

const [ROW, BOX_HEIGHT, PITCH] = [84, 70, 22];

/** Draws a producer's connection to each broker. Every broker must lead one partition. */
export function Connections({ moment, highlight }: DrawingProps) {
  const [producer] = moment.state.producers;
  const partitions = moment.state.topics[0]?.partitions ?? [];
  if (!producer) return null;
  const height = (partitions.length - 1) * ROW + BOX_HEIGHT;
  const start = { x: 84, y: height / 2 };
  return (
    <Sized>
      {(width) => {
        const left = Math.round(width * 0.56);
        const end = (partition: number) => ({ x: left, y: partition * ROW + BOX_HEIGHT / 2 });
        return (
          <Drawing width={width} height={height} label="The connections of the producer">
            <Selectable
              id={`prod:${producer.id}`}
              label={`Producer ${producer.id}`}
              box={{ x: -6, y: start.y - 18, width: start.x + 4, height: 48 }}
            >
              <text class="name" y={start.y + 5}>
                {producer.id}
              </text>
              <text y={start.y + 22}>producer</text>
            </Selectable>
            {partitions.map((partition) => (
              <Connection {...{ producer, partition, start, highlight }} end={end(partition.id)} width={width - left} />
            ))}
            <Messages
              view={moment}
              rec={moment.rec}
              route={(client, server) => {
                const led = partitions.find(({ leader }) => `broker:${leader}` === server);
                return led && client === `prod:${producer.id}` ? curve(start, end(led.id)) : null;
              }}
            />
            <Flights
              view={moment}
              route={({ kind, d }) =>
                (kind === "producer.request" || kind === "producer.acked") &&
                !isCut(producer, partitions[partitionOf(d.part)])
                  ? {
                      path: curve(start, end(partitionOf(d.part))),
                      appearance: kind === "producer.request" ? "highlight" : "response",
                    }
                  : null
              }
            />
          </Drawing>
        );
      }}
    </Sized>
  );
}

const isCut = ({ faults }: Producer, partition?: Partition) =>
  faults.some(({ from }) => from === `broker:${partition?.leader}`);

interface ConnectionProps {
  producer: Producer;
  partition: Partition;
  start: Point;
  end: Point;
  /** The width of the broker's box. */
  width: number;
  highlight: string | null;
}

function Connection({ producer, partition, start, end, width, highlight }: ConnectionProps) {
  const send = useContext(CommandContext);
  const { id, leader, leo, replicas } = partition;
  const [client, broker, isBroken] = [`prod:${producer.id}`, `broker:${leader}`, isCut(producer, partition)];
  const waiting = producer.batches.filter(({ part }) => partitionOf(part) === id).flatMap(({ recs }) => recs).length;
  const box = { x: end.x, y: end.y - BOX_HEIGHT / 2, width, height: BOX_HEIGHT };
  // `heal` restores all of the producer's links, so the other cuts are injected again.
  const others = producer.faults.flatMap(({ from }) => (from && from !== broker ? [fault("cut", client, from)] : []));
  const toggle: Command[] = isBroken ? [heal(client), ...others] : [fault("cut", client, broker)];
  return (
    <>
      <path class={isBroken ? "orphan" : highlight === broker ? "highlight" : "thread"} d={curve(start, end)} />
      {isBroken && (
        <text class="end bad" x={end.x - 6} y={end.y + (end.y < start.y ? -16 : 25)}>
          {waiting > 0 ? `${waiting} waiting` : "unreachable"}
        </text>
      )}
      <Selectable id={broker} label={`Broker ${leader}, leader of P${id}, ${count(leo, "record")}`} box={box}>
        <MachineBox {...box} />
        <text x={end.x + 14} y={end.y - 11}>
          <tspan class={highlight === broker ? "name now" : "name"}>Broker {leader}</tspan> leads P{id}
        </text>
        <Strip
          x={end.x + 14}
          y={end.y + 12}
          pitch={PITCH}
          height={22}
          first={Math.max(0, leo - Math.floor((width - 24) / PITCH))}
          end={leo}
          cells={replicas[0]?.tail}
          isLeader
        />
      </Selectable>
      <Controls>
        <DrawnButton
          x={end.x - 18}
          y={end.y}
          icon="cut"
          name={`Make Broker ${leader} unreachable for ${producer.id}`}
          isOn={isBroken}
          isFaulty={isBroken}
          onClick={async () => send?.(...toggle)}
        />
      </Controls>
    </>
  );
}
