// SPDX-License-Identifier: Apache-2.0
//
// The view Configuration: the tree or the search on one side, and one key on the other.

import { FileText, Plus, Search } from "lucide-react";
import { type ReactNode, useState } from "react";
import { readKey } from "../../api/keys";
import { useLiveKeys } from "../../api/live";
import { mayEdit, offersEditing, useSession } from "../../api/session";
import { Empty, Field } from "../../components/basics";
import { FormDialog, Opens } from "../../components/dialog";
import { typedKey, usualPrefix } from "../../components/prefix_field";
import { useSettled } from "../../components/violations";
import { type Bytes, fromText, shown, slice } from "../../data/bytes";
import { oneKey } from "../../data/range";
import { keptStore, useStore } from "../../data/store";
import { t } from "../../language/translate";
import { goTo, linkTo, useRoute } from "../../route";
import { setDraft, useDrafts } from "./drafts";
import { KeyPage } from "./key_page";
import { SearchResults } from "./search_results";
import { Tree } from "./tree";

const TYPING_PAUSE_MS = 250;

const chosenSeparator = keptStore("localStorage", "separator");

function NewKey({ folder }: { folder: Bytes }): ReactNode {
  const session = useSession();
  const drafts = useDrafts();
  const begin = async (key: Bytes): Promise<void> => {
    if (!mayEdit(session, oneKey(key))) throw new Error(t("You may not write this key."));
    if (await readKey(key)) throw new Error(t("This key exists already."));
    if (!drafts.has(key)) setDraft(key, { base: null, text: "" });
    goTo("keys", { key });
  };
  return (
    <FormDialog
      title={t("New key")}
      verb={t("Continue")}
      onSubmit={(fields) => begin(typedKey(fields("key"), folder))}
    >
      <Field
        label={t("Key")}
        name="key"
        className="mono"
        defaultValue={shown(folder)}
        hint={t("An ending such as .yaml, .json or .properties chooses the syntax check.")}
        required
        autoFocus
      />
    </FormDialog>
  );
}

function Welcome(): ReactNode {
  const drafts = [...useDrafts().keys()];
  return (
    <Empty
      icon={FileText}
      title={t("Choose a key")}
      text={t("See its value, its history and who has it. Changes by others appear at once.")}
    >
      {drafts.map((key) => (
        <a key={key} href={linkTo("keys", { key })}>
          {t("Go on editing {key}", { key: shown(key) })}
        </a>
      ))}
    </Empty>
  );
}

export function KeysView(): ReactNode {
  const session = useSession();
  const { key, tab } = useRoute();
  const separator = useStore(chosenSeparator) ?? "/";
  const [typed, setTyped] = useState("");
  const [clicked, setClicked] = useState<Bytes>();
  const wanted = useSettled(typed, TYPING_PAUSE_MS);
  useLiveKeys(session.readable);
  const cut = key && separator ? key.lastIndexOf(fromText(separator)) : -1;
  const folder =
    key && cut >= 0 ? slice(key, 0, cut + fromText(separator).length) : usualPrefix(session);

  return (
    <div className={`keys ${key ? "has-key" : ""}`}>
      <section className="explorer" aria-label={t("Keys")}>
        <header className="heading">
          <h1>{t("Configuration")}</h1>
          {offersEditing(session) && session.writable.length > 0 && (
            <Opens button={{ icon: Plus, children: t("New key") }}>
              <NewKey folder={folder} />
            </Opens>
          )}
        </header>
        <div className="search">
          <Search />
          <input
            type="search"
            aria-label={t("Search names and values")}
            placeholder={t("Search names and values")}
            value={typed}
            maxLength={256}
            onChange={(event) => setTyped(event.target.value)}
          />
        </div>
        {typed && wanted && <SearchResults text={wanted} separator={separator} selected={key} />}
        <div className="listing" hidden={Boolean(typed && wanted)}>
          <Tree key={separator} separator={separator} selected={key} onFolder={setClicked} />
        </div>
        {clicked && (
          <a className="folder-link" href={linkTo("folders", { prefix: clicked })}>
            {t("Compare, copy, rename or delete {prefix}", { prefix: shown(clicked) })}
          </a>
        )}
        <label className="separator">
          {t("Separator")}
          <input
            className="mono"
            value={separator}
            maxLength={4}
            onChange={(event) => chosenSeparator.set(event.target.value)}
          />
        </label>
      </section>
      {key ? <KeyPage key={key} name={key} tab={tab} /> : <Welcome />}
    </div>
  );
}
