/** How many characters at the end of a shortened name stay visible. */
export const SUFFIX_LENGTH = 14;

/**
 * Finds the names that would look the same when shortened, such as the subjects of certificates, which end in the same
 * domain and organization. Returns for each of them how many characters at its end it shares with the others.
 */
export function sharedEndings(names: string[]): Map<string, number> {
  const lookalikes = new Map<string, string[]>();
  for (const name of new Set(names)) {
    const suffix = name.slice(-SUFFIX_LENGTH);
    const group = lookalikes.get(suffix);
    if (group) group.push(name);
    else lookalikes.set(suffix, [name]);
  }

  const lengths = new Map<string, number>();
  for (const [first = "", ...others] of lookalikes.values()) {
    if (others.length === 0) continue;

    let length = SUFFIX_LENGTH;
    while (length < first.length && others.every((other) => other.at(-length - 1) === first.at(-length - 1))) length++;
    const characters = [...first.slice(-length)].length;
    for (const name of [first, ...others]) lengths.set(name, characters);
  }
  return lengths;
}
