import { TopicList } from "./topic-list";
import { TopicPage } from "./topic";

/** Serves `topics`, and `topics/<name>/<tab>`. */
export default function TopicsPage({ path: [name, tab = "records", ...rest] }: { path: string[] }) {
  return name === undefined ? <TopicList /> : <TopicPage name={name} tab={tab} path={rest} />;
}
