import { SUFFIX_LENGTH } from "./shared-endings";

/** A name of up to this many characters fits in any column. */
const SHORT_NAME_LENGTH = 12;

interface NameProps {
  name: string;
  href?: string;
  /** How many characters at the end stay visible, up to half of the name. */
  suffixLength?: number;
  /** How many characters at the end do not distinguish the name. They are cut off first. */
  sharedLength?: number;
}

/** A name on one line. A long name is shortened in the middle, because related names usually differ at the end. */
export function Name({ name, href, suffixLength = SUFFIX_LENGTH, sharedLength = 0 }: NameProps) {
  const characters = [...name];
  const shared = characters.splice(Math.max(1, characters.length - sharedLength)).join("");
  const kept = Math.min(suffixLength, Math.floor(characters.length / 2));
  const suffix = characters.length > SHORT_NAME_LENGTH ? characters.splice(-kept).join("") : "";
  const parts = (
    <>
      <span>{characters.join("")}</span>
      {suffix && <span>{suffix}</span>}
      {shared && <span class="shared">{shared}</span>}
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
