// SPDX-License-Identifier: Apache-2.0

import { QueryClientProvider } from "@tanstack/react-query";
import { createRoot } from "react-dom/client";
import { queries } from "./api/queries";
import { finishSignOn } from "./api/sign_on";
import { App } from "./app";
import { NONCE } from "./page";
import "./styles/tokens.css";
import "./styles/controls.css";
import "./styles/layout.css";
import "./styles/editor.css";
import "./styles/keys.css";
import "./styles/cluster.css";
import "uplot/dist/uPlot.min.css";

// Radix's dialog adds a style, and looks for the nonce under this name.
Object.assign(globalThis, { __webpack_nonce__: NONCE });

void finishSignOn().then(() =>
  createRoot(document.getElementById("root") ?? document.body).render(
    <QueryClientProvider client={queries}>
      <App />
    </QueryClientProvider>,
  ),
);
