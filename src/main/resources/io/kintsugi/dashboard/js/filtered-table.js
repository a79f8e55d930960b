import { html, useEffect, useState } from './lib.js';
import { useResource } from './api.js';
import { Empty, Table, useSorting } from './components.js';
import * as format from './format.js';

const PAGE_SIZE = 25;
const FIRST_ROWS = 500;

/**
 * Like `useResource`, for the start of a list. While rows are missing, the result has a function `loadRest`.
 *
 * @param member the name of the list in the response
 */
export function useLongList(path, member, eventTypes) {
  const [wantsAll, setWantsAll] = useState(false);
  const first = useResource(`${path}?limit=${FIRST_ROWS}`, eventTypes);
  const all = useResource(wantsAll ? path : null, eventTypes);
  if (all.data || all.error) return all;
  return first.data?.[member].length === FIRST_ROWS ? { ...first, loadRest: () => setWantsAll(true) } : first;
}

/** Stands for what needs the rest of a long list, and loads that. */
export function LoadingRest({ loadRest }) {
  useEffect(() => {
    loadRest();
  }, []);
  return 'Loading';
}

/**
 * A `Table` of a list, with a filter and pages. Sorting covers all pages.
 *
 * @param noun what the rows are, in the plural
 * @param textOf returns the texts of a row in which the filter searches
 * @param loadRest see `useLongList`
 */
export function FilteredTable({ rows, noun, textOf, empty, loadRest, initialFilter = '', ...table }) {
  const [filter, setFilter] = useState(initialFilter);
  const [wantedPage, setPage] = useState(0);
  const sorting = useSorting(() => setPage(0));
  if (!rows.length) return empty;
  const needle = filter.trim().toLowerCase();
  const matches = rows.filter((row) => textOf(row).join('\n').toLowerCase().includes(needle));
  const lastPage = Math.max(0, Math.ceil(matches.length / PAGE_SIZE) - 1);
  const page = Math.min(wantedPage, lastPage);
  const shown = sorting.sort(matches, table.columns).slice(page * PAGE_SIZE, (page + 1) * PAGE_SIZE);
  function changeFilter(event) {
    setFilter(event.target.value);
    setPage(0);
  }
  return html`
    <div class="list-filters">
      <input class="form-control" type="search" aria-label="Filter ${noun}" placeholder="Filter ${noun}" value=${filter} onInput=${changeFilter} />
    </div>
    ${loadRest && (needle || sorting.active || page === lastPage) && html`
      <div class="outdated" role="status"><${LoadingRest} loadRest=${loadRest} /> the other ${noun}</div>`}
    <${Table} rows=${shown} sorting=${sorting} ...${table} empty=${!loadRest && html`<${Empty} icon="search" title="No ${noun} match the filter" />`} />
    ${lastPage > 0 && html`
      <${PageButtons} onPrevious=${page > 0 && (() => setPage(page - 1))} onNext=${page < lastPage && (() => setPage(page + 1))}>
        ${format.count(page * PAGE_SIZE + 1)} to ${format.count(page * PAGE_SIZE + shown.length)} of ${format.count(matches.length)}${loadRest && ' or more'}
      <//>`}`;
}

/** The footer of a paged list. A button without a handler is disabled. */
export const PageButtons = ({ onPrevious, onNext, labels = ['Previous', 'Next'], children }) => html`
  <footer class="list-pages">
    <span class="detail" role="status">${children}</span>
    <button type="button" class="btn btn-sm btn-default" disabled=${!onPrevious} onClick=${onPrevious || null}>${labels[0]}</button>
    <button type="button" class="btn btn-sm btn-default" disabled=${!onNext} onClick=${onNext || null}>${labels[1]}</button>
  </footer>`;
