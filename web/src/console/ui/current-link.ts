import { useLayoutEffect, useRef } from "preact/hooks";

/** Returns the ref for a row of links. If the row scrolls sideways, as on a phone, its current link stays in view. */
export function useCurrentLinkInView(current: string) {
  const ref = useRef<HTMLElement>(null);

  useLayoutEffect(() => {
    const row = ref.current;
    const link = row?.querySelector("[aria-current]")?.getBoundingClientRect();
    if (!row || !link || row.scrollHeight > row.scrollWidth) return;

    const { left, width } = row.getBoundingClientRect();
    row.scrollLeft += link.left + link.width / 2 - (left + width / 2);
  }, [current]);

  return ref;
}
