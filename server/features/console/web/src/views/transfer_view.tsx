// SPDX-License-Identifier: Apache-2.0
//
// Import and export of a prefix.

import { useMutation, useQuery } from "@tanstack/react-query";
import { Download, FileArchive, Files, FolderUp } from "lucide-react";
import { type ReactNode, useState } from "react";
import { type Snapshot, readKeys } from "../api/keys";
import { FIXED } from "../api/queries";
import { mayEdit, mayRead, offersEditing, useSession } from "../api/session";
import { surprisesOfFiles, surprisesOfPrefix } from "../api/surprises";
import {
  Button,
  Card,
  Checkbox,
  FileButton,
  Notice,
  Page,
  Table,
  download,
} from "../components/basics";
import { Dialog, Opens } from "../components/dialog";
import { Failure, Loaded } from "../components/failure";
import { PlanDialog } from "../components/plan_dialog";
import { PrefixField, usualPrefix } from "../components/prefix_field";
import {
  type Values,
  enclosingFolder,
  jsonOf,
  keysWithoutFileName,
  readChosen,
  zipOf,
} from "../data/archive";
import { type Bytes, join, shown, slice } from "../data/bytes";
import { ignoredBy } from "../data/ignored";
import { type Plan, type Wish, planOf } from "../data/plan";
import { asFolder, withPrefix } from "../data/range";
import { size } from "../language/format";
import { t } from "../language/translate";
import { goTo, useRoute } from "../route";

const PREVIEW_ROWS = 200;

interface Chosen {
  files: File[];
  isArchive: boolean;
}

async function readValues({ files, isArchive }: Chosen, prefix: Bytes): Promise<Values> {
  const values = await readChosen(files, isArchive, prefix);
  if (values.size === 0) throw new Error(t("There are no keys in what you have chosen."));
  const outside = [...values.keys()].find((key) => !key.startsWith(prefix));
  if (outside) {
    throw new Error(
      t(
        "{key} is outside of the prefix. An export in JSON has whole keys, so choose their prefix.",
        { key: shown(outside) },
      ),
    );
  }
  return values;
}

async function planImport(files: Values, prefix: Bytes, prunes: boolean): Promise<Plan> {
  const present = await readKeys(withPrefix(prefix));
  const wishes = new Map<Bytes, Wish>([...files].map(([key, value]) => [key, { value }]));
  const isExcluded = ignoredBy(".datumignore", files, prefix);
  for (const key of [...files.keys(), ...(prunes ? present.datums.keys() : [])]) {
    if (isExcluded(key) || /(^|\/)\.datumignore$/.test(slice(key, prefix.length)))
      wishes.set(key, "excluded");
  }
  const plan = planOf(wishes, present, prunes ? prefix : undefined);
  const isIgnored = ignoredBy(".gitignore", files, prefix);
  const ignored = plan.steps
    .filter(({ key, after }) => after !== undefined && isIgnored(key))
    .map(({ key }) =>
      t("git ignores {key}. A file .datumignore can leave it out.", { key: shown(key) }),
    );
  return {
    ...plan,
    surprises: [...(await surprisesOfFiles(plan)), ...ignored, ...surprisesOfPrefix(plan, present)],
  };
}

function ImportDialog(props: {
  chosen: Chosen;
  prefix: Bytes;
  prunes: boolean;
  onClose: () => void;
}): ReactNode {
  const { chosen, prefix, prunes } = props;
  const [folder, setFolder] = useState<Bytes>();
  const [isFromNacos, setFromNacos] = useState(false);
  // Not by default, because an export whose keys are all in one folder must go back in unchanged.
  const [dropsFolder, setDropping] = useState(false);
  const makePlan = async (): Promise<Plan> => {
    const values = await readValues(chosen, prefix);
    const enclosing = enclosingFolder(values, prefix);
    setFolder(enclosing);
    setFromNacos([...values.keys()].some((key) => /(^|\/)\.meta(data)?\.yml$/.test(key)));
    const start = prefix.length + (dropsFolder && enclosing ? enclosing.length : 0);
    const files = new Map(
      [...values].map(([key, value]) => [join(prefix, slice(key, start)), value]),
    );
    return planImport(files, prefix, prunes);
  };
  return (
    <PlanDialog
      title={t("Import")}
      verb={t("Import")}
      makePlan={makePlan}
      choices={dropsFolder}
      onClose={props.onClose}
    >
      {isFromNacos && (
        <Notice
          tone="warn"
          title={t(
            "This looks like an export of Nacos. “datumctl nacos import” also reads its metadata.",
          )}
        />
      )}
      {folder && prefix && (
        <Checkbox
          label={t("Leave the folder {name} out of the keys", { name: shown(folder) })}
          checked={dropsFolder}
          onChange={(event) => setDropping(event.target.checked)}
        />
      )}
    </PlanDialog>
  );
}

function Import({ prefix }: { prefix: Bytes }): ReactNode {
  const [chosen, setChosen] = useState<Chosen>();
  const [wantsPruning, setPruning] = useState(false);
  const disabled = !mayEdit(useSession(), withPrefix(prefix));
  const prunes = wantsPruning && prefix !== "";
  const choose = (isArchive: boolean) => (files: File[]) => setChosen({ files, isArchive });
  return (
    <Card title={t("Import")}>
      <p className="muted">
        {t(
          "Each file becomes one key: the prefix and the file's path. You see all changes before they are written as one revision.",
        )}
      </p>
      <Checkbox
        label={t("Also delete keys with this prefix that have no file")}
        checked={prunes}
        disabled={disabled || !prefix}
        onChange={(event) => setPruning(event.target.checked)}
      />
      {disabled && <Notice tone="info" title={t("You may not write all keys with this prefix")} />}
      <div className="row">
        <FileButton icon={FileArchive} disabled={disabled} onFiles={choose(true)}>
          {t("ZIP or JSON export")}
        </FileButton>
        <FileButton icon={FolderUp} chooses="folder" disabled={disabled} onFiles={choose(false)}>
          {t("Folder")}
        </FileButton>
        <FileButton icon={Files} chooses="files" disabled={disabled} onFiles={choose(false)}>
          {t("Files")}
        </FileButton>
      </div>
      {chosen && (
        <ImportDialog
          chosen={chosen}
          prefix={prefix}
          prunes={prunes}
          onClose={() => setChosen(undefined)}
        />
      )}
    </Card>
  );
}

function ExportPreview({ snapshot, prefix }: { snapshot: Snapshot; prefix: Bytes }): ReactNode {
  const datums = [...snapshot.datums.values()];
  const [unnamed] = keysWithoutFileName(snapshot, prefix);
  const stem =
    shown(prefix)
      .match(/[\p{L}\p{N}]+/gu)
      ?.join("-") ?? "datum";
  const name = `${stem}-${snapshot.revision}`;
  const zip = useMutation({
    mutationFn: async () => download(`${name}.zip`, zipOf(snapshot, prefix)),
  });
  if (datums.length === 0) return <Notice tone="info" title={t("No key has this prefix.")} />;
  const bytes = datums.reduce((sum, { value }) => sum + value.length, 0);
  return (
    <>
      <div className="dialog-body">
        <p className="muted">
          {t("Keys: {keys}, with {size}, at revision {revision}.", {
            keys: datums.length,
            size: size(bytes),
            revision: snapshot.revision,
          })}
        </p>
        {unnamed && (
          <Notice
            tone="warn"
            title={t("{key} cannot be a file name, so only JSON can hold these keys.", {
              key: shown(unnamed),
            })}
          />
        )}
        <Table label={t("Keys")} columns={[t("Key"), t("Size")]}>
          {datums.slice(0, PREVIEW_ROWS).map(({ key, value }) => (
            <tr key={key}>
              <td className="key">{shown(key)}</td>
              <td className="tight">{size(value.length)}</td>
            </tr>
          ))}
        </Table>
        {datums.length > PREVIEW_ROWS && (
          <p className="muted">
            {t("{count} more are not listed.", { count: datums.length - PREVIEW_ROWS })}
          </p>
        )}
      </div>
      <Failure error={zip.error} />
      <footer>
        <Button icon={Download} onClick={() => download(`${name}.json`, jsonOf(snapshot))}>
          {t("Download JSON")}
        </Button>
        <Button
          icon={Download}
          kind="primary"
          disabled={Boolean(unnamed) || zip.isPending}
          onClick={() => zip.mutate()}
        >
          {t("Download ZIP")}
        </Button>
      </footer>
    </>
  );
}

function ExportDialog({ prefix }: { prefix: Bytes }): ReactNode {
  const query = useQuery({
    ...FIXED,
    queryKey: ["export", prefix],
    queryFn: () => readKeys(withPrefix(prefix)),
  });
  return (
    <Dialog title={t("Export")}>
      <Loaded query={query}>
        {(snapshot) => <ExportPreview snapshot={snapshot} prefix={prefix} />}
      </Loaded>
    </Dialog>
  );
}

export default function TransferView(): ReactNode {
  const session = useSession();
  const { prefix: typed = usualPrefix(session) } = useRoute();
  const prefix = asFolder(typed);
  const disabled = !mayRead(session, withPrefix(prefix));
  return (
    <Page title={t("Import & export")} about={t("Move the keys of a prefix in and out as files.")}>
      <PrefixField prefix={prefix} onChange={(changed) => goTo("transfer", { prefix: changed })} />
      <div className="columns">
        {offersEditing(session) && <Import prefix={prefix} />}
        <Card title={t("Export")}>
          <p className="muted">
            {t(
              "All keys with the prefix, as they are at one revision. A ZIP archive has one file for each key. JSON can hold any key.",
            )}
          </p>
          {disabled && (
            <Notice tone="info" title={t("You may not read all keys with this prefix")} />
          )}
          <div className="row">
            <Opens button={{ icon: Download, disabled, children: t("Preview the export") }}>
              <ExportDialog prefix={prefix} />
            </Opens>
          </div>
        </Card>
      </div>
    </Page>
  );
}
