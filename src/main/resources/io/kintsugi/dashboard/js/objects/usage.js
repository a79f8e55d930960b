// What fills a bucket: its largest folders, added up page by page while the view is open.
import { html, useEffect, useState } from '../lib.js';
import { request, url } from '../api.js';
import { Card, Empty, Icon, Loaded, PageHeader, Progress, Table } from '../components.js';
import * as format from '../format.js';
import { Breadcrumbs, parameters, visibleName } from './location.js';

const LIMIT = 50;
const AMOUNTS = [['Total', 'total_bytes'], ['Current', 'current_bytes'], ['Old versions', 'noncurrent_bytes'], ['Retained', 'retained_bytes'], ['Shared', 'shared_bytes']];
const FIELDS = [...AMOUNTS.map(([, field]) => field), 'versions'];

/** An amount that the user may not see stays null. */
const add = (sums, more, sign = 1) => Object.fromEntries(FIELDS.map((field) => [field, more[field] === null ? null : (sums?.[field] ?? 0) + sign * more[field]]));

const largestOf = (folders) => folders.toSorted((a, b) => b.total_bytes - a.total_bytes).slice(0, LIMIT);

const withPage = (earlier, page) => ({
  ...page,
  prefixes: largestOf([...(earlier?.prefixes ?? []), ...page.prefixes]),
  direct: add(earlier?.direct, page.direct),
  total: add(earlier?.total, page.total),
  started: earlier?.started ?? new Date(),
  ended: new Date(),
});

/** Reads pages until the last one, an error or `stop`. `resume` continues, or starts again after the last page. */
function useMeasurement(name, prefix) {
  const [{ data, error }, setState] = useState({});
  const [running, setRunning] = useState(true);
  useEffect(() => {
    if (!running) return undefined;
    let stopped = false;
    async function measure(sums) {
      try {
        do {
          const page = await request('GET', url`/api/v1/buckets/${name}/usage?limit=${LIMIT}` + parameters({ prefix, after: sums?.next }));
          if (stopped) return;
          sums = withPage(sums, page);
          setState({ data: sums });
        } while (sums.next);
      } catch (failure) {
        if (stopped) return;
        setState({ data: sums, error: failure });
      }
      setRunning(false);
    }
    measure(data?.next ? data : undefined);
    return () => { stopped = true; };
  }, [running]);
  return { data, error, running, stop: () => setRunning(false), resume: () => setRunning(true) };
}

function UsageTable({ bucket, prefix, data: { prefixes, unfinished, direct, total } }) {
  const folders = largestOf(unfinished ? [...prefixes, unfinished] : prefixes);
  const others = [direct, ...folders].reduce((rest, sums) => add(rest, sums, -1), total);
  const rows = [...folders, { ...others, label: 'Other folders' }, { ...direct, label: 'Objects at this level' }, { ...total, label: 'Total', sum: true }];
  const columns = [
    ['Folder', (row) => row.label ?? html`
      <a class="name" href=${bucket.link({ usage: true, prefix: row.prefix })}><${Icon} name="folder" /> ${visibleName(row.prefix.slice(prefix.length))}</a>`],
    ['Proportion', (row) => !row.sum && html`<${Progress} fraction=${row.total_bytes / total.total_bytes} label="Part of the total" />`],
    ...AMOUNTS.filter(([, field]) => total[field] !== null).map(([heading, field]) => [heading, (row) => format.bytes(row[field]), 'number']),
    ['Versions', (row) => format.count(row.versions), 'number'],
  ];
  return html`
    <${Table} rows=${rows.filter((row) => row.versions > 0)} columns=${columns} rowKey=${(row) => row.prefix ?? row.label}
      empty=${html`<${Empty} title="Nothing was found here" />`} />`;
}

function describe({ total, next, started, ended }, running) {
  const counted = format.plural(total.versions, 'version');
  const state = next
    ? `${running ? 'Counting' : 'Incomplete'}: these figures cover only the first ${counted}.`
    : `Counted ${counted} from ${started.toLocaleTimeString()} to ${ended.toLocaleTimeString()}. Changes since the start may be missing.`;
  if (total.shared_bytes === null) return `${state} Copies that share their data each count in full.`;
  return total.shared_bytes ? `${state} Shared data is divided among its names, and is freed only with the last of them.` : state;
}

/** The page `#/buckets?bucket=NAME&usage=true&prefix=FOLDER`. */
export function Usage({ bucket, prefix }) {
  const { data, error, running, stop, resume } = useMeasurement(bucket.name, prefix);
  const trail = { ...bucket, link: (values) => bucket.link({ usage: true, ...values }) };
  return html`
    <${Breadcrumbs} bucket=${trail} path=${prefix} />
    <${PageHeader} title="What fills ${visibleName(prefix || bucket.name)}" subtitle="The largest folders, before parity and without unfinished uploads">
      <button class="btn btn-default" onClick=${running ? stop : resume}>${running ? 'Stop' : data?.next ? 'Continue' : 'Count again'}</button>
      <a class="btn btn-default" href=${bucket.link({ prefix })}><${Icon} name="folder2-open" /> Browse</a>
    <//>
    ${data && html`<p class="detail" id="usage-state" role="status">${describe(data, running)}</p>`}
    <${Card} id="usage">
      ${!data && !running
        ? html`<${Empty} icon="exclamation-octagon" title="Nothing was counted">${error?.message}<//>`
        : html`<${Loaded} resource=${{ data, error }}>${() => html`<${UsageTable} bucket=${bucket} prefix=${prefix} data=${data} />`}<//>`}
    <//>`;
}
