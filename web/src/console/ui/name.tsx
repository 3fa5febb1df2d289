interface NameProps {
  name: string;
  href?: string;
  /** How many characters at the end stay visible. */
  suffixLength?: number;
}

/** A name on one line. A long name is shortened in the middle, because related names usually differ at the end. */
export function Name({ name, href, suffixLength = 14 }: NameProps) {
  const characters = [...name];
  const suffix = characters.length > 2 * suffixLength ? characters.splice(-suffixLength).join("") : "";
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
