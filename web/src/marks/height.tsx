import { createContext, type ComponentChildren } from "preact";
import { useContext, useLayoutEffect, useRef, useState } from "preact/hooks";

/**
 * The height of the page's drawing area in px, or `Infinity` if the area can grow to fit its content, as in the guide
 * and in narrow windows.
 */
export const HeightContext = createContext(Infinity);

/**
 * Fills the remaining height of a flex column and provides it to the drawings inside. The height is limited only if the
 * style sheet applies `contain: size`. The `footer` follows the drawings, and its height is not available to them.
 */
export function FillHeight({ children, footer }: { children: ComponentChildren; footer?: ComponentChildren }) {
  const ref = useRef<HTMLDivElement>(null);
  const footerRef = useRef<HTMLDivElement>(null);
  const [height, setHeight] = useState(Infinity);
  useLayoutEffect(() => {
    const [element, footer] = [ref.current, footerRef.current];
    if (!element || !footer) return;
    const measure = () => {
      const free = element.getBoundingClientRect().height - footer.getBoundingClientRect().height;
      setHeight(getComputedStyle(element).contain === "size" ? Math.floor(free) : Infinity);
    };
    measure();
    // Defer the update, because rendering inside the callback could resize the observed element.
    const observer = new ResizeObserver(() => requestAnimationFrame(measure));
    observer.observe(element);
    observer.observe(footer);
    return () => observer.disconnect();
  }, []);
  return (
    <div class="fill-height" ref={ref}>
      <HeightContext.Provider value={height}>{children}</HeightContext.Provider>
      <div class="stage-footer" ref={footerRef}>
        {footer}
      </div>
    </div>
  );
}

/** One line of text above a drawing, and the gap between two drawings. */
const CAPTION_HEIGHT = 32;

/** Divides the available height between two captioned drawings. */
export function HalfHeight({ children }: { children: ComponentChildren }) {
  const height = Math.floor(useContext(HeightContext) / 2) - CAPTION_HEIGHT;
  return <HeightContext.Provider value={height}>{children}</HeightContext.Provider>;
}
