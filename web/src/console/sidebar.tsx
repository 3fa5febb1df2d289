import type { ComponentChildren } from "preact";
import { JumpButton } from "./jump";
import { SECTION_TITLES, sectionHref, sectionsOf, type SectionName } from "./sections";
import { useCurrentLinkInView } from "./ui/current-link";
import { Icon } from "./ui/icon";
import "./styles/frame.css";

interface SidebarProps {
  current: SectionName;
  hasTopology: boolean;
  children?: ComponentChildren;
}

/** The search, and the links to the console's sections. The page must have a `DialogOutlet`. */
export function Sidebar({ current, hasTopology, children }: SidebarProps) {
  const row = useCurrentLinkInView(`${current} ${hasTopology}`);
  const sections = sectionsOf(hasTopology);
  const groups = new Set(sections.map((section) => SECTION_TITLES[section].group));
  const link = (section: SectionName) => (
    <a href={sectionHref(section)} aria-current={section === current ? "page" : undefined}>
      <Icon name={section} />
      <span>{SECTION_TITLES[section].name}</span>
    </a>
  );

  return (
    <nav ref={row} class="sidebar" aria-label="Console">
      <JumpButton hasTopology={hasTopology} />
      {[...groups].map((group) => (
        <>
          {group && <small>{group}</small>}
          {sections.filter((section) => SECTION_TITLES[section].group === group).map(link)}
        </>
      ))}
      {children}
    </nav>
  );
}
