// SPDX-License-Identifier: Apache-2.0
//
// The views, in the order of the navigation.

import {
  Activity,
  ArrowDownUp,
  Boxes,
  FolderTree,
  Folders,
  History,
  type LucideIcon,
  Network,
  ShieldCheck,
  Users,
  Waypoints,
} from "lucide-react";
import { type ComponentType, lazy } from "react";
import { type Phrase } from "../language/translate";
import { SERVES_NACOS } from "../page";
import { type View } from "../route";
import { ClusterView } from "./cluster/cluster_view";
import { FoldersView } from "./folders_view";
import { HistoryView } from "./history/history_view";
import { KeysView } from "./keys/keys_view";
import { NacosView } from "./nacos/nacos_view";
import { ServicesView } from "./nacos/services_view";
import { ReviewView } from "./review/review_view";
import { UsersView } from "./users/users_view";

// Only views with a large library load later. The cluster's must open when its member is gone.
const TransferView = lazy(() => import("./transfer_view"));
const HealthView = lazy(() => import("./health/health_view"));

export const VIEWS: {
  id: View;
  name: Phrase;
  icon: LucideIcon;
  Component: ComponentType;
  needsAdmin?: boolean;
}[] = [
  { id: "keys", name: "Configuration", icon: FolderTree, Component: KeysView },
  { id: "history", name: "History", icon: History, Component: HistoryView },
  { id: "review", name: "Review", icon: ShieldCheck, Component: ReviewView },
  { id: "folders", name: "Folders", icon: Folders, Component: FoldersView },
  { id: "transfer", name: "Import & export", icon: ArrowDownUp, Component: TransferView },
  ...(SERVES_NACOS
    ? [
        { id: "nacos", name: "Nacos", icon: Boxes, Component: NacosView } as const,
        { id: "services", name: "Services", icon: Waypoints, Component: ServicesView } as const,
      ]
    : []),
  { id: "cluster", name: "Cluster", icon: Network, Component: ClusterView },
  { id: "health", name: "Health", icon: Activity, Component: HealthView, needsAdmin: true },
  { id: "users", name: "Users", icon: Users, Component: UsersView, needsAdmin: true },
];
