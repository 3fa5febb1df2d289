/** A name of up to this many characters fits on one line of any column. */
const SHORT_NAME_LENGTH = 12;
/** How many characters the split may move from the middle to follow a separator. More would waste a line's width. */
const MAX_SHIFT = 5;
const SEPARATOR = /[-._,:/ ]/;

/** Splits a name into two lines of similar length, between words if possible. A short name has no second line. */
export function splitName(name: string): [string, string] {
  const characters = [...name];
  if (characters.length <= SHORT_NAME_LENGTH) return [name, ""];

  const index = splitIndex(characters);
  return [characters.slice(0, index).join(""), characters.slice(index).join("")];
}

function splitIndex(characters: string[]): number {
  const middle = Math.ceil(characters.length / 2);
  const startsWord = (index: number) => SEPARATOR.test(characters[index - 1] ?? "");

  for (let shift = 0; shift <= MAX_SHIFT; shift++) {
    if (startsWord(middle + shift)) return middle + shift;
    if (startsWord(middle - shift)) return middle - shift;
  }
  return middle;
}
