import type { ComponentChildren } from "preact";
import type { ClientListing } from "../api/schema";
import { useApi } from "../api/use-api";
import { dateTime } from "../format";
import { withQuery, type Query } from "../router";
import { Loaded, Unavailable } from "../ui/loaded";
import { CLIENTS_POLL_MS } from "./model";

/** Loads the clients that match `query`. As in `Loaded`, `children` must not call hooks. */
export function Listing({
  query = {},
  children,
}: {
  query?: Query;
  children(listing: ClientListing): ComponentChildren;
}) {
  return (
    <Loaded resource={useApi<ClientListing>(withQuery("clients", query), CLIENTS_POLL_MS)}>
      {(listing) =>
        listing.is_available ? (
          children(listing)
        ) : (
          <Unavailable>
            Only Ottla brokers report their clients. On Apache Kafka, you can see the members of{" "}
            <a class="link" href="groups">
              consumer groups
            </a>
            , but no producers, rates or errors.
          </Unavailable>
        )
      }
    </Loaded>
  );
}

/** Says how far back a listing goes, so that an empty one is not taken as proof that nothing was ever used. */
export const coverage = ({ tracked_since_ms }: ClientListing) =>
  tracked_since_ms === null
    ? "The brokers do not remember earlier use."
    : `The brokers remember no use before ${dateTime(tracked_since_ms)}.`;
