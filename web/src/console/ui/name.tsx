const SUFFIX_LENGTH = 14;

/** A name on one line. A long name is shortened in the middle, because related names usually differ at the end. */
export function Name({ name, href }: { name: string; href?: string }) {
  const characters = [...name];
  const suffix = characters.length > 2 * SUFFIX_LENGTH ? characters.splice(-SUFFIX_LENGTH).join("") : "";
  const parts = (
    <>
      <span>{characters.join("")}</span>
      {suffix && <span>{suffix}</span>}
    </>
  );
  return href === undefined ? (
    <span class="entity-name" title={name}>
      {parts}
    </span>
  ) : (
    <a class="entity-name" href={href} title={name} aria-label={name}>
      {parts}
    </a>
  );
}
