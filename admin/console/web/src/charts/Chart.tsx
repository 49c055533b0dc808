// A thin, typed door to ECharts: only the parts used are bundled, and tooltips are elements, since a strict
// Content-Security-Policy refuses styles in markup (apache/echarts#19938).
import { BarChart, LineChart } from "echarts/charts";
import { AriaComponent, GridComponent, LegendComponent, MarkLineComponent, TooltipComponent } from "echarts/components";
import * as echarts from "echarts/core";
import type { EChartsCoreOption } from "echarts/core";
import { CanvasRenderer } from "echarts/renderers";
import { useEffect, useRef, useSyncExternalStore } from "react";
import { finestStep } from "../api/amount";

echarts.use([BarChart, LineChart, AriaComponent, GridComponent, LegendComponent, MarkLineComponent, TooltipComponent, CanvasRenderer]);

export type Series = { name: string; colour: string; values: number[] };
export type ChartProps = {
  label: string;
  height: number;
  times: string[]; // of the buckets, as the axis shows them
  series: Series[];
  format: (value: number) => string;
  kind?: "bar" | "line";
  marks?: { name: string; value: number; colour: string }[]; // lines across, at a height
  onPick?: (bucket: number) => void;
};

// A chart reads its colours from the document, and Mantine's hook reports a new scheme before the document has it.
const schemeAttribute = "data-mantine-color-scheme";
const appliedScheme = () => document.documentElement.getAttribute(schemeAttribute);

function watchScheme(changed: () => void) {
  const observer = new MutationObserver(changed);
  observer.observe(document.documentElement, { attributeFilter: [schemeAttribute] });
  return () => observer.disconnect();
}

export default function Chart({ label, height, times, series, format, kind = "bar", marks, onPick }: ChartProps) {
  const box = useRef<HTMLDivElement>(null);
  const chart = useRef<echarts.ECharts>(undefined);
  const scheme = useSyncExternalStore(watchScheme, appliedScheme);
  useEffect(() => {
    const c = (chart.current = echarts.init(box.current!));
    const sizes = new ResizeObserver(() => c.resize());
    sizes.observe(box.current!);
    return () => { sizes.disconnect(); c.dispose(); };
  }, []);
  useEffect(() => {
    const style = getComputedStyle(box.current!);
    const text = style.getPropertyValue("--mantine-color-dimmed"), line = style.getPropertyValue("--line");
    const option: EChartsCoreOption = {
      animationDuration: 200, animationDurationUpdate: 300,
      textStyle: { fontFamily: style.fontFamily, color: text },
      aria: { enabled: true, label: { description: label } },
      grid: { left: 4, right: 4, top: 10, bottom: 4, containLabel: true },
      tooltip: { trigger: "axis", confine: true, axisPointer: { type: "shadow", shadowStyle: { opacity: 0.25 } }, formatter: tip(format), className: "tip-box", backgroundColor: "transparent", borderWidth: 0, padding: 0, extraCssText: "" },
      xAxis: { type: "category", data: times, axisTick: { show: false }, axisLine: { lineStyle: { color: line } }, axisLabel: { color: text, hideOverlap: true, fontSize: 11 } },
      yAxis: { type: "value", minInterval: finestStep(format), max: marks && ((v: { max: number }) => Math.max(v.max, ...marks.map((m) => m.value)) * 1.06), axisLabel: { color: text, formatter: format, fontSize: 11, showMaxLabel: !marks }, splitNumber: 4, splitLine: { lineStyle: { color: line } } },
      series: series.map((s, i) => ({
        id: String(i), // without one, a series is replaced and grows from zero at every refresh
        type: kind, name: s.name, data: s.values, color: s.colour, stack: kind === "bar" ? "all" : undefined, barMaxWidth: 34, barCategoryGap: "28%",
        showSymbol: false, emphasis: { focus: "series" }, blur: { itemStyle: { opacity: 0.35 } }, cursor: onPick ? "pointer" : "default",
        areaStyle: kind === "line" ? { opacity: 0.12 } : undefined, step: kind === "line" ? "end" : undefined,
        markLine: marks && {
          symbol: "none", silent: true, animation: false,
          data: marks.map((m) => ({ yAxis: m.value, name: m.name, lineStyle: { color: m.colour, type: "dashed" }, label: { formatter: m.name, position: "insideStartTop", color: text, fontSize: 11 } })),
        },
      })),
    };
    chart.current!.setOption(option, { replaceMerge: ["series"] }); // what stays moves to its new place: no flicker
  }, [label, times, series, format, kind, marks, scheme, onPick]);
  useEffect(() => {
    const zr = chart.current!.getZr();
    const pick = (e: { offsetX: number; offsetY: number }) => {
      const point = [e.offsetX, e.offsetY];
      if (chart.current!.containPixel("grid", point)) onPick?.(chart.current!.convertFromPixel({ seriesIndex: 0 }, point)[0]!);
    };
    zr.on("click", pick);
    return () => { zr.off("click", pick); };
  }, [onPick]);
  return <div ref={box} role="img" aria-label={label} style={{ height }} className={onPick ? "chart picks" : "chart"} />;
}

type Item = { seriesName?: string; name: string; color?: unknown; value: unknown };

/** A tooltip made of elements, styled by app.css. */
function tip(format: (value: number) => string) {
  return (items: Item[]) => {
    const box = document.createElement("div");
    box.className = "tip";
    const line = (text: string, value?: string, colour?: string) => {
      const row = box.appendChild(document.createElement("div"));
      if (colour) row.appendChild(document.createElement("i")).style.background = colour;
      row.append(text);
      if (value) row.appendChild(document.createElement("b")).append(value);
    };
    const some = items.filter((p) => Number(p.value));
    line(items[0]?.name ?? "", some.length > 1 ? format(some.reduce((n, p) => n + Number(p.value), 0)) : undefined);
    for (const p of [...some].reverse()) line(p.seriesName ?? "", format(Number(p.value)), String(p.color));
    return box;
  };
}
