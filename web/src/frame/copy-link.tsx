import { useKeys } from "../controls/keys";
import { EmbedButton } from "../shell/embed";
import { linkTo } from "../simulation/address";
import type { Player } from "../simulation/player";

/** A link longer than this gets a warning, because email and chat clients may truncate it. */
const LONG_LINK = 2000;
const EMBEDDED_HEIGHT = 920;

export function CopyLink({ player }: { player: Player }) {
  useKeys({ l: () => copyLink(player) });
  return (
    <>
      <EmbedButton embedding={async () => ({ link: await linkTo(player), height: EMBEDDED_HEIGHT })} />
      <button class="button" aria-keyshortcuts="L" onClick={() => copyLink(player)}>
        Copy link
      </button>
    </>
  );
}

async function copyLink(player: Player) {
  await player.pauseAndDrain();
  const link = await linkTo(player);
  // Copying can fail: the clipboard API is unavailable without HTTPS, and the browser may deny access.
  const isCopied = await navigator.clipboard?.writeText(link).then(
    () => true,
    () => false,
  );
  const outcome = isCopied ? "Copied the link to this moment." : "Copy the link to this moment from the address bar.";
  const warning = link.length > LONG_LINK ? " Long links can get truncated; a run file from “Export” is safer." : "";
  player.notice.value = outcome + warning;
}
