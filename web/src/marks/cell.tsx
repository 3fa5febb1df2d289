import { useContext } from "preact/hooks";
import type { Cell } from "../contract";
import { SelectionContext } from "./drawing";
import type { Box } from "./geometry";
import { initialOf, isLongerThanSymbol, keyClass, keyLetter, KeySymbolsContext } from "./key";
import { fit, textWidth } from "./measure";
import { isMarker } from "./transaction";

interface RecordCellProps {
  box: Box;
  /** Absent if the state does not describe the record, as in the live cluster. */
  cell?: Partial<Cell>;
  /** Draws a paler cell: a follower's, or one that a consumer has not reached. */
  isPale?: boolean;
  /** Whether the record is at or above the high watermark. */
  isHatched?: boolean;
  /** Whether compaction has removed the record. */
  isRemoved?: boolean;
  /** Writes the whole key instead of its letter. Default: if it fits. A key with a symbol decides for itself. */
  spellsKey?: boolean;
  /** Alternatives for a line below the key, longest first. Default: the record's value. */
  captions?: string[];
}

/** A cell needs this width and height for a letter, and `TWO_LINES` for a caption as well. */
const [MIN_LETTER, TWO_LINES] = [11, 32];

export const fitsKey = (key: string | null, width: number) => textWidth(key ?? "", "key") <= width - 6;

/** Returns the text for a key that has a symbol: as much as fits of the key, the symbol and the initial. */
function abbreviate(key: string, symbol: string, width: number): string {
  if (isLongerThanSymbol(key) && fitsKey(key, width)) return key;
  return textWidth(symbol, "key") <= width ? symbol : initialOf(key);
}

/**
 * Draws a record or a transaction marker. A click selects the record. With the keyboard, a record is selected from its
 * partition's details, because a large cluster has hundreds of cells.
 */
export function RecordCell({ box, cell, isPale, isHatched, isRemoved, spellsKey, ...props }: RecordCellProps) {
  const selected = useContext(SelectionContext);
  const symbols = useContext(KeySymbolsContext);
  const nameOf = (key: string) => {
    const symbol = symbols.get(key);
    if (symbol) return abbreviate(key, symbol, box.width);
    return (spellsKey ?? fitsKey(key, box.width)) ? key : keyLetter(key);
  };

  const { key = null, value, is_tombstone, txn, rec = null } = cell ?? {};
  const captions = props.captions ?? (is_tombstone ? ["null"] : value ? [value] : []);
  const id = selected && rec !== null ? `rec:${rec}` : null;
  const frame = { x: box.x + 0.5, y: box.y + 0.5, width: Math.max(0, box.width - 1), height: box.height - 1, rx: 2.5 };
  const hasName = key !== null && Math.min(box.width, box.height) >= MIN_LETTER;
  const name = hasName ? nameOf(key) : "";
  const hasCaption = captions.length > 0 && (!name || box.height >= TWO_LINES);
  const caption = hasCaption ? fit([...captions, ""], box.width - 2) : "";
  const [x, y, shift] = [box.x + box.width / 2, box.y + box.height / 2 + 4, name && caption ? 7 : 0];
  const classes = [
    `cell ${keyClass(key)}`,
    isPale && "is-pale",
    isRemoved && "is-removed",
    is_tombstone && "is-tombstone",
    txn && (isMarker(txn) ? "is-marker" : `is-${txn}`),
    id && "is-selectable",
    id && selected?.value === id && "is-selected",
  ];
  const select = (event: MouseEvent) => {
    if (!selected || !id) return;
    event.stopPropagation();
    selected.value = id;
  };
  const tooltip = `Offset ${cell?.offset}: ${key ?? "no key"}${is_tombstone ? ", tombstone" : ""}. Drag to scroll.`;
  const symbol = symbolOf(box, txn);
  return (
    <g
      class={classes.filter(Boolean).join(" ")}
      data-word={isMarker(txn) ? "Transaction marker" : undefined}
      data-txn={txn}
      data-rec={rec}
      onClick={select}
    >
      {id && <title>{tooltip}</title>}
      {is_tombstone ? <path class="face" d={headstone(frame)} /> : <rect class="face" {...frame} />}
      {isHatched && <rect fill="url(#hatch)" {...frame} />}
      {symbol && <path class="symbol" d={symbol} />}
      {name && (
        <text class="cell-key" x={x} y={y - shift}>
          {name}
        </text>
      )}
      {caption && (
        <text x={x} y={y + shift}>
          {caption}
        </text>
      )}
    </g>
  );
}

function headstone({ x, y, width, height }: Box): string {
  const radius = Math.min(width, height) / 2;
  const arc = `a${radius} ${radius} 0 0 1 ${radius}`;
  return `M${x} ${y + height}V${y + radius}${arc} ${-radius}h${width - 2 * radius}${arc} ${radius}V${y + height}z`;
}

/** Returns a check mark for a commit marker, a cross for an abort marker, and a slash for an aborted record. */
function symbolOf({ x, y, width, height }: Box, txn: Cell["txn"]): string | null {
  const [center, arm] = [`M${x + width / 2} ${y + height / 2}`, Math.min(5, width / 2 - 2.5, height / 2 - 3)];
  if (txn === "commit_marker") return `${center}m${-arm} 0l${0.7 * arm} ${0.8 * arm}l${1.3 * arm} ${-1.6 * arm}`;
  if (txn === "abort_marker") return crossPath({ x, y, width, height }, arm);
  return txn === "aborted" ? `M${x + 2} ${y + height - 2}L${x + width - 2} ${y + 2}` : null;
}

const crossPath = ({ x, y, width, height }: Box, arm: number) =>
  `M${x + width / 2 - arm} ${y + height / 2 - arm}l${2 * arm} ${2 * arm}m0 ${-2 * arm}l${-2 * arm} ${2 * arm}`;

/** Draws a crack over a record that is corrupt on disk. */
export function Crack({ x, y, width, height }: Box) {
  const [step, arm] = [height / 4, Math.min(6, width / 4)];
  return (
    <g class="crack">
      <rect x={x} y={y} width={width} height={height} rx={2.5} />
      <path d={`M${x + width - arm} ${y}l${-arm} ${step * 1.5}l${arm} ${step}l${-arm} ${step * 1.5}`} />
    </g>
  );
}

/** A record that was acknowledged and then lost. */
export function LostCell(box: Box) {
  return (
    <>
      <rect class="lost" {...box} rx={2.5} />
      <path class="lost-cross" d={crossPath(box, Math.min(4, box.width / 2 - 2))} />
    </>
  );
}
