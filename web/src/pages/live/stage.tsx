import { ClusterStage } from "../../cluster/stage";
import { ClusterTables } from "../../cluster/tables";
import type { Id } from "../../contract";
import { isTextMode } from "../../shell/preferences";
import { ClientTable } from "./client-details";
import type { FeedError } from "./feed";
import { Traffic } from "./traffic";
import type { LiveView } from "./view";

/** Draws the cluster as it is now, with its clients' traffic. */
export function LiveStage({
  view,
  t_us,
  loss,
  highlight,
}: {
  view: LiveView;
  t_us: number;
  loss: FeedError | null;
  highlight?: Id;
}) {
  const { excerpt, clients, picture, flows, listing } = view;
  if (isTextMode.value)
    return (
      <>
        <ClusterTables state={excerpt.state} />
        <ClientTable state={excerpt.state} clients={clients} />
      </>
    );
  return (
    <ClusterStage
      state={picture.state}
      t_us={t_us}
      highlight={loss ? null : highlight}
      traffic={(layout) => <Traffic layout={layout} flows={flows} isMoving={!loss && !listing.error} />}
    />
  );
}
