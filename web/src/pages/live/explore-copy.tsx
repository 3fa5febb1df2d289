import { useState } from "preact/hooks";
import type { Live } from "../../contract";
import { Buttons } from "../../controls/action";
import { writeLink } from "../../simulation/permalink";
import { copyOf } from "./copy";

/** Opens a simulated copy of the live cluster in the sandbox. If the copy differs, lists the differences first. */
export function ExploreCopy({ live }: { live: Live }) {
  const [offer, setOffer] = useState<{ href: string; differences: string[] } | null>(null);
  const run = async () => {
    const connection = (await import("../../simulation/connect")).connect();
    const { limits } = await connection.sendRequest("catalogue", {}).finally(() => connection.close());
    const { spec, differences } = copyOf(live, limits);
    const href = await writeLink("explore/sandbox", { spec });
    if (differences.length === 0) location.assign(href);
    else setOffer({ href, differences });
  };
  return (
    <>
      <Buttons actions={[{ label: "Simulate a copy", run }]} />
      {offer && (
        <p class="differences" role="alert">
          The simulated copy differs from your cluster. {offer.differences.join(" ")}{" "}
          <a class="link" href={offer.href}>
            Open it anyway
          </a>
        </p>
      )}
    </>
  );
}
