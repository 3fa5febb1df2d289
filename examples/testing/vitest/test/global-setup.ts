import { Cluster } from "ottla";
import type { TestProject } from "vitest/node";

declare module "vitest" {
  interface ProvidedContext {
    faultUrl: string;
  }
}

export default async function setup(project: TestProject) {
  const ottla = await Cluster.start({ init: new URL("ottla.yaml", import.meta.url) });
  project.provide("faultUrl", ottla.faultUrl);
  return () => ottla.stop();
}
