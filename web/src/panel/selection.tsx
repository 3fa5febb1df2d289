import { useEffect, useState } from "preact/hooks";
import type { SelectionDetailsProps } from "./selection-details";

type Details = typeof import("./selection-details");

let downloaded: Details | undefined;

/** Shows the selected entity. A page opens without a selection, so the descriptions are downloaded on first use. */
export function SelectionDetails(props: SelectionDetailsProps) {
  const [details, setDetails] = useState<Details | "failed" | undefined>(downloaded);
  useEffect(() => {
    import("./selection-details").then(
      (module) => setDetails((downloaded = module)),
      () => setDetails("failed"),
    );
  }, []);

  if (details === undefined) return <div aria-busy="true" />;
  if (details === "failed") return <p role="alert">The details did not load. Reload the page to try again.</p>;
  return <details.LoadedDetails {...props} />;
}
