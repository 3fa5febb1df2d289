import type { PageProps } from "../../shell/route";
import { ChallengeList } from "./list";
import { ChallengeScene } from "./scene";
import "./challenges.css";

export default function Page({ slug }: PageProps) {
  return slug ? <ChallengeScene slug={slug} /> : <ChallengeList />;
}
