import { KeyBadge } from "../marks/key";
import { KINDS } from "../marks/kind";

/** Explains the colors of the drawing. The legend page explains its shapes. */
export function ColorKey() {
  return (
    <ul class="color-key" aria-label="Colors">
      {Object.entries(KINDS).map(([kind, { name }]) => (
        <li data-kind={kind}>{name}</li>
      ))}
      <li>
        {["1", "2", "1"].map((key) => (
          <KeyBadge name={key} />
        ))}
        A key keeps its color and letter
      </li>
    </ul>
  );
}
