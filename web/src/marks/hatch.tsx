/** Defines the hatch pattern for records above the high watermark. Render it once per page. */
export function Hatch() {
  return (
    <svg class="marks" aria-hidden="true">
      <pattern id="hatch" width="5" height="5" patternUnits="userSpaceOnUse" patternTransform="rotate(45)">
        <path class="hatch" d="M0 0V5" />
      </pattern>
    </svg>
  );
}
