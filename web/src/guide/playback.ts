import { signal } from "@preact/signals";
import { useEffect, useRef, useState } from "preact/hooks";
import { isMotionReduced } from "../shell/preferences";
import type { RecordedStep } from "./recording";

/** Shared by all figures on a page, so that pausing one pauses all. */
export const isPlaying = signal(!isMotionReduced.value);
export const togglePlaying = () => (isPlaying.value = !isPlaying.value);

/** The entity that the hovered or focused `Term` refers to. The figure highlights that entity and pauses. */
export const hovered = signal<string | null>(null);

const BASE_HOLD_MS = 1200;
const HOLD_PER_CHAR_MS = 40;
const END_HOLD_MS = 3000;
/**
 * Wall-clock time per simulated second during the transition between two steps. A whole transition takes at most
 * `APPROACH_MS`.
 */
const SECOND_MS = 250;
const APPROACH_MS = 2500;

/** Tracks whether at least the fraction `share` of an element is visible. */
export function useInView<E extends Element>(share: number) {
  const ref = useRef<E>(null);
  const [isInView, setInView] = useState(false);
  useEffect(() => {
    const observer = new IntersectionObserver(
      (entries) => setInView((entries.at(-1)?.intersectionRatio ?? 0) >= share),
      {
        threshold: share,
      },
    );
    if (ref.current) observer.observe(ref.current);
    return () => observer.disconnect();
  }, []);
  return [ref, isInView] as const;
}

/** Loops through `total` steps at reading speed, waiting for steps that are not recorded yet. */
export function usePlayback(steps: RecordedStep[], total: number, isInView: boolean) {
  const [{ index, seconds }, setPlace] = useState({ index: 0, seconds: 0 });
  const nextIndex = (index + 1) % total;
  const [step, next] = [steps[index], steps[nextIndex]];
  const approach = (nextIndex > 0 && next?.approach) || [];
  const isRunning = isInView && isPlaying.value && !hovered.value;
  useEffect(() => {
    if (!isRunning || !step || !next) return;
    const hold_ms = BASE_HOLD_MS + step.caption.length * HOLD_PER_CHAR_MS + (nextIndex === 0 ? END_HOLD_MS : 0);
    const place = seconds < approach.length ? { index, seconds: seconds + 1 } : { index: nextIndex, seconds: 0 };
    const timer = setTimeout(
      () => setPlace(place),
      seconds === 0 ? hold_ms : Math.min(SECOND_MS, APPROACH_MS / approach.length),
    );
    return () => clearTimeout(timer);
  }, [isRunning, step, next, seconds]);
  const show = (index: number) => {
    isPlaying.value = false;
    setPlace({ index, seconds: 0 });
  };
  // While paused, show the state that the caption describes.
  const moment = (isRunning && approach[seconds - 1]) || step?.moment;
  return { index, step, moment: moment && { ...moment, isJump: !isRunning || index === 0 }, show };
}
