import { expect, test } from "@playwright/test";
import { fit } from "../../src/marks/measure";

test("a shortened caption has a number with its unit, or not at all", () => {
  for (let width = 0; width < 300; width++)
    expect(fit("no heartbeat for 1,227.5 ms", width)).not.toMatch(/\d[ m]*…|[,.]…/);
});
