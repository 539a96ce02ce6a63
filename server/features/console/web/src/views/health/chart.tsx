// SPDX-License-Identifier: Apache-2.0

import { type ReactNode, useEffect, useRef } from "react";
import uPlot from "uplot";
import { useStore } from "../../data/store";
import { timeOfDay } from "../../language/format";
import { locale, t } from "../../language/translate";
import { isDark } from "../../theme";

const HEIGHT = 180;

/** A canvas cannot use the page's variables. */
function colour(element: HTMLElement, name: string): string {
  element.style.outlineColor = `var(--${name})`;
  return getComputedStyle(element).outlineColor;
}

function short(value: number | null | undefined): string {
  return value?.toLocaleString(locale(), { maximumSignificantDigits: 3 }) ?? "–";
}

/** Two lines over time. `data` has the seconds since 1970, and then the values of each line. */
export function Chart({
  first,
  second,
  data,
}: {
  first: string;
  second: string;
  data: uPlot.AlignedData;
}): ReactNode {
  const parent = useRef<HTMLDivElement>(null);
  const chart = useRef<uPlot>(undefined);
  const dark = useStore(isDark);

  useEffect(() => {
    const element = parent.current;
    if (!element) return;
    const axis = {
      stroke: colour(element, "muted"),
      ticks: { show: false },
      font: `11px ${getComputedStyle(element).fontFamily}`,
    };
    const line = (label: string, name: string): uPlot.Series => ({
      label,
      stroke: colour(element, name),
      width: 1.5,
      // Without the pointer on the chart, the legend has the newest value.
      value: (self, value, series, index) =>
        short(index === null ? self.data[series]?.at(-1) : value),
    });
    const created = new uPlot(
      {
        width: element.clientWidth,
        height: HEIGHT,
        cursor: { y: false, drag: { x: false } },
        scales: { y: { range: (_, __, max) => [0, (max || 1) * 1.1] } },
        axes: [
          {
            ...axis,
            size: 28,
            space: 80,
            grid: { show: false },
            values: (_, times, __, ___, step) =>
              times.map((time) => timeOfDay(time * 1000, step < 60 ? "medium" : "short")),
          },
          {
            ...axis,
            size: 56,
            grid: { stroke: colour(element, "line"), width: 1 },
            values: (_, values) => values.map(short),
          },
        ],
        series: [
          { label: t("Time"), value: (_, time) => (time ? timeOfDay(time * 1000) : t("now")) },
          line(first, "accent"),
          line(second, "violet"),
        ],
      },
      [[], [], []],
      element,
    );
    const resizes = new ResizeObserver(() =>
      created.setSize({ width: element.clientWidth, height: HEIGHT }),
    );
    resizes.observe(element);
    chart.current = created;
    return () => {
      resizes.disconnect();
      created.destroy();
    };
  }, [first, second, dark]);

  useEffect(() => chart.current?.setData(data), [data, first, second, dark]);

  return <div ref={parent} className="chart" />;
}
