import { useEffect, useRef } from "preact/hooks";
import { readPath, writePath } from "../../cluster/connections";
import type { ClusterLayout } from "../../cluster/layout";
import { launch } from "../../marks/flights";
import { splitId } from "../../text/names";
import { squareBytes, type Flow } from "./flows";

const TICK_MS = 100;

/** Draws the line of each flow, and moves a square along it for every `squareBytes` that it carries. */
export function Traffic({ layout, flows, isMoving }: { layout: ClusterLayout; flows: Flow[]; isMoving: boolean }) {
  const size = squareBytes(flows);
  const squaresPerSecond = new Map<string, number>();
  for (const { client, part, broker, bytes_per_second } of flows) {
    const [kind, name] = splitId(client);
    const path = kind === "prod" ? writePath(layout, name, broker) : readPath(layout, broker, client, part);
    if (path) squaresPerSecond.set(path, (squaresPerSecond.get(path) ?? 0) + bytes_per_second / size);
  }
  const layer = useFlights(isMoving ? squaresPerSecond : new Map());
  return (
    <>
      {!layout.isStacked && <path class="thread" d={[...squaresPerSecond.keys()].join("")} />}
      <g ref={layer} aria-hidden="true" />
    </>
  );
}

/** Launches squares along each path at its rate per second, in the element that gets the returned ref. */
function useFlights(rates: Map<string, number>) {
  const layer = useRef<SVGGElement>(null);
  const latest = useRef(rates);
  latest.current = rates;
  useEffect(() => {
    let remainders = new Map<string, number>();
    const timer = setInterval(() => {
      if (!layer.current || document.hidden) return;
      const previous = remainders;
      remainders = new Map();
      for (const [path, rate] of latest.current) {
        // A random start keeps lines with equal rates from moving in step.
        const due = (previous.get(path) ?? Math.random()) + (rate * TICK_MS) / 1000;
        for (let index = 0; index < Math.floor(due); index++)
          launch(layer.current, { path, delay_ms: (index * 1000) / rate }, [null]);
        remainders.set(path, due % 1);
      }
    }, TICK_MS);
    return () => clearInterval(timer);
  }, []);
  return layer;
}
