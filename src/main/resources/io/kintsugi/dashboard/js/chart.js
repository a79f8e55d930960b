import { html, useEffect, useRef } from './lib.js';
import { onChange } from './events.js';
import { MISSING } from './format.js';

const HEIGHT = 200;
const COLORS = ['#d19a1a', '#3d84e6', '#2fa874', '#d9566b', '#9366dd', '#1fa6b8', '#e07a2f', '#7c8799'];

const themeColor = (name) => () => getComputedStyle(document.documentElement).getPropertyValue(name);

function options({ series, formatValue }, width, range) {
  const axis = {
    stroke: themeColor('--bs-secondary-color'),
    font: `11px ${getComputedStyle(document.body).fontFamily}`,
    grid: { stroke: themeColor('--bs-border-color'), width: 1 },
    ticks: { show: false },
  };
  const time = (seconds, timeStyle) => new Date(seconds * 1000).toLocaleTimeString('en-GB', { timeStyle });
  return {
    width,
    height: HEIGHT,
    cursor: { y: false, drag: { x: false }, sync: { key: 'charts' } },
    scales: { x: { range }, y: { range: (_, min, max) => [Math.min(0, min), max > 0 ? max * 1.1 : 1] } },
    axes: [
      { ...axis, size: 28, space: 70, values: (_, ticks) => ticks.map((tick) => time(tick, 'short')) },
      { ...axis, size: 72, values: (_, ticks) => ticks.map(formatValue) },
    ],
    series: [
      { label: 'Time', value: (_, seconds) => (seconds == null ? 'latest' : time(seconds, 'medium')) },
      ...series.map(({ label }, index) => ({
        label,
        stroke: COLORS[index % COLORS.length],
        fill: series.length <= 2 ? `${COLORS[index]}22` : undefined,
        width: 1.5,
        points: { show: (plot) => plot.data[0].length < 3 },
        // Without a cursor, the legend shows the latest value.
        value(plot, value, column, row) {
          const shown = row == null ? plot.data[column].findLast((entry) => entry != null) : value;
          return shown == null ? MISSING : formatValue(shown);
        },
      })),
    ],
  };
}

/** Aligns the series on one time axis, and breaks their lines where samples are missing. */
function toColumns(series, gapMillis) {
  return uPlot.join(series.map(({ points }) => {
    const broken = points.flatMap((point, index) =>
      index > 0 && point[0] - points[index - 1][0] > gapMillis ? [[point[0] - 1, null], point] : [point]);
    return [broken.map(([millis]) => millis / 1000), broken.map(([, value]) => value)];
  }));
}

/** A time series chart. Each series has a `label` and `points` of epoch milliseconds and value. */
export function Chart(props) {
  const { series, periodSeconds, gapMillis, title } = props;
  const container = useRef();
  const plot = useRef();
  useEffect(() => {
    const range = (_, min, max) => [Math.max(max - periodSeconds, Math.min(min, max - 300)), max];
    const element = container.current;
    plot.current = new uPlot(options(props, element.clientWidth, range), toColumns(series, gapMillis), element);
    const observer = new ResizeObserver(() => plot.current.setSize({ width: element.clientWidth, height: HEIGHT }));
    observer.observe(element);
    const unsubscribe = onChange((type) => type === 'theme' && plot.current.redraw(false, true));
    return () => {
      unsubscribe();
      observer.disconnect();
      plot.current.destroy();
    };
  }, [series.map(({ label }) => label).join('\n'), periodSeconds]);
  useEffect(() => plot.current.setData(toColumns(series, gapMillis)), [series]);
  return html`<div class="chart" role="group" aria-label="Chart of ${title}"><div ref=${container}></div></div>`;
}
