// Marks the groups and clients that Ottla runs itself.

import { printable } from "../printable";
import { Icon } from "./icon";
import { WithCommands } from "./status";

interface Purpose {
  ottla_purpose: string | null;
}

/** Follows the name in a list. */
export function OwnTag({ ottla_purpose }: Purpose) {
  if (ottla_purpose === null) return null;
  return (
    <span class="tag own" title={printable(ottla_purpose)}>
      Ottla
    </span>
  );
}

/** Says what the group or client is for. */
export function OwnNotice({ ottla_purpose }: Purpose) {
  if (ottla_purpose === null) return null;
  return (
    <div class="callout">
      <Icon name="idle" />
      <div>
        <b>Ottla's own.</b> <WithCommands text={printable(ottla_purpose)} />
      </div>
    </div>
  );
}
