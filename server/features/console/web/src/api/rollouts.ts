// SPDX-License-Identifier: Apache-2.0
//
// How a change reaches the applications: in stages, or with a wait (proto/rollout.proto).

import { Code, call, hasCode } from "./call";
import { type Application } from "./reports";

export interface Strategy {
  stages: string[];
  bake_ms?: string;
  timeout_ms?: string;
}

export interface Wait {
  rollback_on_refusal?: boolean;
}

export interface Delivery {
  strategy?: Strategy;
  wait?: Wait;
}

export interface Rollout {
  strategy: Strategy;
  has_begun?: boolean;
  /** The number of stages that are over. */
  stage?: number;
  sizes?: number[];
  is_paused?: boolean;
  promoted?: number[];
}

export interface Canary {
  id: string;
  name?: string;
  client?: string;
  stage?: number;
  state?: "MISSING" | "STOPPED" | "NEEDS_RESTART" | "HEALTHY";
}

export interface Progress {
  waiting?: string;
  waits_for?: string;
  /** The canary that needs a restart. */
  restarts?: Application;
  baked_ms?: string;
  applications?: number;
  canaries?: Canary[];
}

export type Group = "refused" | "gone" | "pending" | "restarts" | "canaries";

/** What the applications have made of one revision. */
export type Answers = Partial<Record<Group, { count?: number; first?: Partial<Application>[] }>> & {
  revision: string;
  accepted?: number;
  silent_members?: string[];
  is_late?: boolean;
};

export interface WaitOutcome {
  verdict?: Answers;
  is_replaced?: boolean;
  undone_as?: string;
  undo_failure?: string;
  undo_verdict?: Answers;
  is_over?: boolean;
}

/** Null if the cluster has no wait for this revision. */
export async function readOutcome(revision: string): Promise<WaitOutcome | null> {
  try {
    const answer = await call<{ outcome: WaitOutcome }>("/datum/v1/rollout/outcome", { revision });
    return answer.outcome.undone_as === revision ? null : answer.outcome;
  } catch (error) {
    if (hasCode(error, Code.notFound)) return null;
    throw error;
  }
}
