import { useEffect, useRef, useState } from "preact/hooks";

/** Tracks whether an element is in the viewport, whose edges `rootMargin` moves outward or inward. */
export function useInView<E extends Element>(rootMargin = "0px") {
  const ref = useRef<E>(null);
  const [isInView, setInView] = useState(false);
  useEffect(() => {
    const observer = new IntersectionObserver((entries) => setInView(entries.at(-1)?.isIntersecting ?? false), {
      rootMargin,
    });
    if (ref.current) observer.observe(ref.current);
    return () => observer.disconnect();
  }, []);
  return [ref, isInView] as const;
}
