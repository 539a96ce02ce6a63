// SPDX-License-Identifier: Apache-2.0
//
// Compares two prefixes, and copies, promotes, renames or deletes all keys of one.

import { useQuery } from "@tanstack/react-query";
import { Copy, FolderPen, GitCompareArrows, type LucideIcon, Rocket, Trash2 } from "lucide-react";
import { type ReactNode, useState } from "react";
import { compare, planCopy, planDeletion, planPromotion } from "../api/folders";
import { FIXED } from "../api/queries";
import { mayEdit, useSession } from "../api/session";
import { Checkbox, Notice, Page } from "../components/basics";
import { Change, Dialog, Opens } from "../components/dialog";
import { Loaded } from "../components/failure";
import { PlanDialog } from "../components/plan_dialog";
import { PrefixField, usualPrefix } from "../components/prefix_field";
import { Steps } from "../components/steps";
import { type Bytes, NO_BYTES, shown } from "../data/bytes";
import { type Plan } from "../data/plan";
import { asFolder, withPrefix } from "../data/range";
import { t } from "../language/translate";
import { goTo, useRoute } from "../route";

function Differences({ left, right }: { left: Bytes; right: Bytes }): ReactNode {
  const query = useQuery({
    ...FIXED,
    queryKey: ["comparison", left, right],
    queryFn: () => compare(left, right),
  });
  const [before, after] = [shown(left), shown(right)];
  const wording = {
    before,
    after,
    delete: t("Only in {prefix}", { prefix: before }),
    add: t("Only in {prefix}", { prefix: after }),
    change: t("Different"),
  };
  return (
    <Loaded query={query}>
      {({ steps, equal }) => (
        <div className="dialog-body">
          <Notice
            tone={steps.length === 0 ? "good" : "info"}
            title={t("Different: {different}. Equal: {equal}.", { different: steps.length, equal })}
          />
          {steps.length > 0 && <Steps steps={steps} wording={wording} />}
        </div>
      )}
    </Loaded>
  );
}

/** The button is never disabled, because its click may be what ends the typing of a prefix. */
function Job(props: {
  icon: LucideIcon;
  verb: string;
  title: string;
  writes: Bytes[];
  plan: () => Promise<Plan>;
  choices?: unknown;
  children?: ReactNode;
}): ReactNode {
  const { icon, verb, title, writes } = props;
  const session = useSession();
  const makePlan = async (): Promise<Plan> => {
    if (writes.some((prefix) => !prefix || prefix === "/"))
      throw new Error(t("Name a folder. An empty prefix would mean all keys."));
    if (writes.every((prefix) => mayEdit(session, withPrefix(prefix)))) return props.plan();
    throw new Error(t("You may not write all keys with this prefix"));
  };
  return (
    <Change button={{ icon, children: verb }}>
      <PlanDialog
        key={title}
        title={title}
        verb={verb}
        message={title}
        makePlan={makePlan}
        choices={props.choices}
      >
        {props.children}
      </PlanDialog>
    </Change>
  );
}

export function FoldersView(): ReactNode {
  const session = useSession();
  const route = useRoute();
  const prefix = asFolder(route.prefix ?? usualPrefix(session));
  const other = asFolder(route.other ?? NO_BYTES);
  const [prunes, setPruning] = useState(false);
  const names = { prefix: shown(prefix), other: shown(other) };
  return (
    <Page
      title={t("Folders")}
      about={t(
        "Work on all keys of a prefix. You see each change before it is written as one revision.",
      )}
    >
      <PrefixField
        prefix={prefix}
        onChange={(typed) => goTo("folders", { prefix: typed, other })}
      />
      <PrefixField
        label={t("Other prefix")}
        prefix={other}
        onChange={(typed) => goTo("folders", { prefix, other: typed })}
      />
      <div className="row">
        <Opens button={{ icon: GitCompareArrows, children: t("Compare") }}>
          <Dialog wide title={t("Compare {prefix} with {other}", names)}>
            <Differences left={prefix} right={other} />
          </Dialog>
        </Opens>
        <Job
          icon={Copy}
          verb={t("Copy")}
          title={t("Copy {prefix} to {other}", names)}
          writes={[other]}
          plan={() => planCopy(prefix, other, false)}
        />
        <Job
          icon={Rocket}
          verb={t("Promote")}
          title={t("Promote {prefix} to {other}", names)}
          writes={[other]}
          plan={() => planPromotion(prefix, other, prunes)}
          choices={prunes}
        >
          <Checkbox
            label={t("Also delete the keys that only {other} has", names)}
            checked={prunes}
            onChange={({ target }) => setPruning(target.checked)}
          />
        </Job>
        <Job
          icon={FolderPen}
          verb={t("Rename")}
          title={t("Rename {prefix} to {other}", names)}
          writes={[prefix, other]}
          plan={() => planCopy(prefix, other, true)}
        />
        <Job
          icon={Trash2}
          verb={t("Delete")}
          title={t("Delete {prefix}", names)}
          writes={[prefix]}
          plan={() => planDeletion(prefix)}
        />
      </div>
    </Page>
  );
}
