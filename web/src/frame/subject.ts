import { useEffect } from "preact/hooks";
import { isMotionReduced } from "../shell/preferences";

/** The marks in the accent color, which the narration is about. */
const SUBJECTS = '.now, .highlight-frame, .highlight-fill, .client-inset [aria-current="true"]';
const MARGIN = 12;

/**
 * Scrolls the narration's subject into view whenever `step` changes, unless it is `undefined`. This applies only to
 * phones, where the narration sticks to the top edge, and the stage is taller than the space below it.
 */
export function useSubjectInView(step: string | undefined) {
  useEffect(() => {
    if (step === undefined) return;
    // A drawing appears one frame after it has been measured.
    const frame = requestAnimationFrame(scrollToSubject);
    return () => cancelAnimationFrame(frame);
  }, [step]);
}

function scrollToSubject() {
  const [narration, stage, transport] = [".narration", ".stage", ".transport"].map((it) => document.querySelector(it));
  if (!narration || !stage || !transport || getComputedStyle(narration).position !== "sticky") return;

  // Leave alone a user who has scrolled on to the settings or the panel, or who is in a menu.
  if (stage.getBoundingClientRect().bottom < innerHeight / 2 || document.querySelector(":popover-open")) return;

  const boxes = [...stage.querySelectorAll(SUBJECTS)]
    .filter((subject) => subject.checkVisibility())
    .map((subject) => subject.getBoundingClientRect());
  if (boxes.length === 0) return;

  const top = narration.getBoundingClientRect().height + MARGIN;
  const bottom = Math.min(innerHeight, transport.getBoundingClientRect().top) - MARGIN;
  const hiddenAbove = Math.max(0, ...boxes.map((box) => top - box.top));
  const hiddenBelow = Math.max(...boxes.map((box) => box.bottom - bottom));

  // If not all marks fit, the lowest wins. Records move down the drawing, so that mark is the latest.
  scrollBy({ top: Math.max(hiddenBelow, -hiddenAbove), behavior: isMotionReduced.value ? "instant" : "smooth" });
}
