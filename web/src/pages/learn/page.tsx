import { Misconceptions } from "../../guide/misconceptions";
import { Article } from "../../guide/prose";
import { ErrorPage } from "../../shell/error-page";
import type { PageProps } from "../../shell/route";
import { TOURS } from "../../shell/tours";
import { Bootstrap } from "./bootstrap";
import { CHAPTERS } from "./chapters";
import { Compaction } from "./compaction";
import { ConnectAndStreams } from "./connect-and-streams";
import { Crash } from "./crash";
import { ExactlyOnce } from "./exactly-once";
import { EXERCISES } from "./exercises";
import { Fsync } from "./fsync";
import { Glossary } from "./glossary";
import { Groups } from "./groups";
import { Introduction } from "./intro/article";
import { Keys } from "./keys";
import { Offsets } from "./offsets";
import { Reassignment } from "./reassignment";
import { Rebalancing } from "./rebalancing";
import { Records } from "./records";
import { Replication } from "./replication";
import { Retention } from "./retention";
import { Schemas } from "./schemas";
import { Speed } from "./speed";
import { Topics } from "./topics";
import { TryIt } from "./try-it";

const TEXTS = {
  "what-is-kafka": Introduction,
  topics: Topics,
  records: Records,
  keys: Keys,
  replication: Replication,
  "broker-crash": Crash,
  fsync: Fsync,
  bootstrap: Bootstrap,
  groups: Groups,
  offsets: Offsets,
  rebalancing: Rebalancing,
  retention: Retention,
  compaction: Compaction,
  speed: Speed,
  reassignment: Reassignment,
  "exactly-once": ExactlyOnce,
  schemas: Schemas,
  "connect-and-streams": ConnectAndStreams,
  misconceptions: Misconceptions,
  glossary: Glossary,
};

const NEXT_STEPS = TOURS.map(({ href, title }) => ({ href, title: `Tour: ${title}` }));

export default function Page({ slug = CHAPTERS[0].slug }: PageProps) {
  const index = CHAPTERS.findIndex((chapter) => chapter.slug === slug);
  const chapter = CHAPTERS[index];
  if (!chapter)
    return (
      <ErrorPage
        text={["The guide has no such chapter.", "Select “Guide” in the navigation bar to see its contents."]}
      />
    );
  const chapters = CHAPTERS.map(({ slug, title }, at) => ({ href: `learn/${slug}`, title, isCurrent: at === index }));
  const contents = [...chapters, ...NEXT_STEPS];
  const next = contents[index + 1];
  const Text = TEXTS[chapter.slug];
  return (
    <Article title={chapter.title} contents={contents}>
      <Text />
      {chapter.slug !== "glossary" && <TryIt exercise={EXERCISES[chapter.slug]} />}
      {next && (
        <p class="next">
          <a href={next.href}>
            <small>Next</small> {next.title}
          </a>
        </p>
      )}
    </Article>
  );
}
