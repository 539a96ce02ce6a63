// SPDX-License-Identifier: Apache-2.0
//
// The tree of keys. It reads one page of a folder at a time, so its cost does not depend on how
// many keys there are. The keyboard works as in the tree pattern of WAI-ARIA.

import { useInfiniteQuery } from "@tanstack/react-query";
import { ChevronRight, Ellipsis, FileText, Folder, FolderOpen, Timer } from "lucide-react";
import {
  type KeyboardEvent,
  type ReactNode,
  createContext,
  useContext,
  useId,
  useState,
} from "react";
import { type Entry, PAGES, readFolder, rowsOf } from "../../api/keys";
import { useSession } from "../../api/session";
import { Empty } from "../../components/basics";
import { Loaded } from "../../components/failure";
import { type Bytes, NO_BYTES, fromText, shown, slice, toUrl } from "../../data/bytes";
import { t } from "../../language/translate";
import { goTo } from "../../route";
import { useDrafts } from "./drafts";

interface TreeProps {
  separator: string;
  selected?: Bytes;
  /** Shows only what begins with it. */
  root?: Bytes;
  onFolder?: (prefix: Bytes) => void;
}

// Folders open by themselves only down to here, because each level is one more call.
const SELF_OPENING_DEPTH = 12;

const ITEM = "[role=treeitem]";

const Context = createContext({
  separator: "",
  selected: undefined as Bytes | undefined,
  onFolder: undefined as TreeProps["onFolder"],
  treeId: "",
  activeId: "",
});

// eslint-disable-next-line @typescript-eslint/explicit-function-return-type -- the library's type is long
export function useFolder(prefix: Bytes, separator: string) {
  return useInfiniteQuery({
    ...PAGES,
    queryKey: ["keys", "folder", prefix, separator],
    queryFn: ({ pageParam }) => readFolder(prefix, separator, pageParam),
  });
}

function Item(props: {
  name: string;
  label: string;
  isOpen?: boolean;
  isSelected?: boolean;
  onActivate: () => void;
  row: ReactNode;
  children?: ReactNode;
}): ReactNode {
  const { treeId, activeId } = useContext(Context);
  const id = treeId + props.name;
  return (
    <li role="none">
      <div
        id={id}
        role="treeitem"
        aria-label={props.label}
        aria-expanded={props.isOpen}
        aria-selected={props.isSelected ?? false}
        aria-owns={props.isOpen ? `group${id}` : undefined}
        className={id === activeId ? "active" : undefined}
        title={props.label}
        onClick={props.onActivate}
      >
        {props.row}
      </div>
      {props.isOpen && (
        <ul id={`group${id}`} role="group">
          {props.children}
        </ul>
      )}
    </li>
  );
}

function FolderItem(props: {
  entry: Entry;
  label: string;
  isAlone: boolean;
  depth: number;
}): ReactNode {
  const { entry, label, isAlone, depth } = props;
  const { selected, separator, onFolder } = useContext(Context);
  const isRoot = entry.key === fromText(separator);
  const opensItself =
    depth < SELF_OPENING_DEPTH && (isAlone || isRoot || selected?.startsWith(entry.key));
  const [isOpen, setOpen] = useState(Boolean(opensItself));
  const [seen, setSeen] = useState(selected);
  if (selected !== seen) {
    setSeen(selected);
    if (opensItself) setOpen(true);
  }
  return (
    <Item
      name={`folder-${toUrl(entry.key)}`}
      label={label}
      isOpen={isOpen}
      onActivate={() => {
        setOpen(!isOpen);
        onFolder?.(entry.key);
      }}
      row={
        <>
          <ChevronRight className="chevron" />
          {isOpen ? <FolderOpen /> : <Folder />}
          <span>{label}</span>
        </>
      }
    >
      <Level prefix={entry.key} cut={entry.key.length} depth={depth + 1} />
    </Item>
  );
}

function KeyItem({ entry, label }: { entry: Entry; label: string }): ReactNode {
  const { selected } = useContext(Context);
  const hasDraft = useDrafts().has(entry.key);
  return (
    <Item
      name={`key-${toUrl(entry.key)}`}
      label={label}
      isSelected={entry.key === selected}
      onActivate={() => goTo("keys", { key: entry.key })}
      row={
        <>
          {entry.hasLease ? <Timer className="leaf" /> : <FileText className="leaf" />}
          <span>{label}</span>
          {hasDraft && <i className="dot" title={t("Unsaved")} />}
        </>
      }
    />
  );
}

/** Labels leave out the first `cut` bytes of a key. */
function Level({ prefix, cut, depth }: { prefix: Bytes; cut: number; depth: number }): ReactNode {
  const query = useFolder(prefix, useContext(Context).separator);
  const entries = rowsOf(query);
  const more = query.error
    ? t("Could not be read. Try again")
    : query.data
      ? t("Show more")
      : t("Loading…");
  return (
    <>
      {entries.map((entry) => {
        const label = shown(slice(entry.key, cut)) || t("(this folder's own key)");
        return entry.isFolder ? (
          <FolderItem
            key={entry.key}
            entry={entry}
            label={label}
            isAlone={entries.length === 1}
            depth={depth}
          />
        ) : (
          <KeyItem key={entry.key} entry={entry} label={label} />
        );
      })}
      {(query.hasNextPage || !query.data) && (
        <Item
          name={`more-${toUrl(prefix)}`}
          label={more}
          onActivate={() => void (query.data ? query.fetchNextPage() : query.refetch())}
          row={
            <>
              <Ellipsis className="leaf" />
              <em>{more}</em>
            </>
          }
        />
      )}
    </>
  );
}

/** Returns the item that is active afterwards. Undefined if the key is not one of the tree's. */
function press(key: string, items: HTMLElement[], active: HTMLElement): HTMLElement | undefined {
  const index = items.indexOf(active);
  const activate = (): HTMLElement => {
    active.click();
    return active;
  };
  switch (key) {
    case "ArrowDown":
      return items[index + 1] ?? active;
    case "ArrowUp":
      return items[index - 1] ?? active;
    case "Home":
      return items[0];
    case "End":
      return items.at(-1);
    case "ArrowRight":
      if (active.ariaExpanded === "false") return activate();
      return active.nextElementSibling?.querySelector<HTMLElement>(ITEM) ?? active;
    case "ArrowLeft":
      if (active.ariaExpanded === "true") return activate();
      return items.find((item) => item.nextElementSibling === active.closest("ul")) ?? active;
    case "Enter":
    case " ":
      return activate();
    default:
      return undefined;
  }
}

export function Tree({ separator, selected, root = NO_BYTES, onFolder }: TreeProps): ReactNode {
  const hasRights = useSession().readable.length > 0;
  const treeId = useId();
  const [activeId, setActiveId] = useState("");
  const query = useFolder(root, separator);

  const activeIn = (tree: HTMLElement): HTMLElement | null =>
    document.getElementById(activeId) ??
    tree.querySelector("[aria-selected=true]") ??
    tree.querySelector(ITEM);
  const onKeyDown = (event: KeyboardEvent<HTMLElement>): void => {
    const active = activeIn(event.currentTarget);
    if (!active || event.altKey || event.ctrlKey || event.metaKey) return;
    const next = press(
      event.key,
      [...event.currentTarget.querySelectorAll<HTMLElement>(ITEM)],
      active,
    );
    if (!next) return;
    event.preventDefault();
    setActiveId(next.id);
    next.scrollIntoView({ block: "nearest" });
  };

  return (
    <Loaded query={query}>
      {({ pages }) =>
        pages[0]?.rows.length === 0 && !query.hasNextPage ? (
          <Empty
            icon={FolderOpen}
            title={t("No keys yet")}
            text={
              hasRights
                ? t("Create a key, or import a folder of files.")
                : t("You may not read any key. Ask an administrator for a role.")
            }
          />
        ) : (
          <Context value={{ separator, selected, onFolder, treeId, activeId }}>
            <ul
              className="tree"
              role="tree"
              aria-label={root ? t("Keys that begin like this") : t("Keys")}
              tabIndex={0}
              aria-activedescendant={activeId || undefined}
              onKeyDown={onKeyDown}
              onFocus={({ currentTarget }) => setActiveId(activeIn(currentTarget)?.id ?? "")}
              onBlur={() => setActiveId("")}
              onClick={({ target }) => setActiveId((target as Element).closest(ITEM)?.id ?? "")}
            >
              <Level prefix={root} cut={0} depth={0} />
            </ul>
          </Context>
        )
      }
    </Loaded>
  );
}
