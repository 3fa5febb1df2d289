import { Definition, Definitions, Link } from "../../guide/prose";
import { GLOSSARY, GLOSSARY_TERMS } from "../../text/glossary";
import { CHAPTERS } from "./chapters";

export function Glossary() {
  return (
    <>
      <p>
        The terms are grouped by the chapter that explains them. For the ten that matter most, see the end of{" "}
        <Link to="learn">the first chapter</Link>.
      </p>
      {CHAPTERS.map((chapter) => (
        <ChapterTerms {...chapter} />
      ))}
    </>
  );
}

function ChapterTerms({ slug, title }: (typeof CHAPTERS)[number]) {
  const terms = GLOSSARY_TERMS.filter((term) => GLOSSARY[term].chapter === slug);
  if (terms.length === 0) return null;
  return (
    <section>
      <h2>
        <Link to={`learn/${slug}`}>{title}</Link>
      </h2>
      <Definitions>
        {terms.map((term) => {
          const { meaning, note, also } = GLOSSARY[term];
          return (
            <Definition term={term}>
              {meaning} {note}
              {also && <small>Related: {also.join(", ")}</small>}
            </Definition>
          );
        })}
      </Definitions>
    </section>
  );
}
