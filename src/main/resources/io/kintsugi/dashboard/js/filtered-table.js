import { html, useState } from './lib.js';
import { Empty, Table, useSorting } from './components.js';
import * as format from './format.js';

const PAGE_SIZE = 25;

/**
 * A `Table` of a list that was loaded whole, with a filter and pages. Sorting covers all pages.
 *
 * @param noun what the rows are, in the plural
 * @param textOf returns the texts of a row in which the filter searches
 */
export function FilteredTable({ rows, noun, textOf, empty, initialFilter = '', ...table }) {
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
    <${Table} rows=${shown} sorting=${sorting} ...${table} empty=${html`<${Empty} icon="search" title="No ${noun} match the filter" />`} />
    ${lastPage > 0 && html`
      <${PageButtons} onPrevious=${page > 0 && (() => setPage(page - 1))} onNext=${page < lastPage && (() => setPage(page + 1))}>
        ${format.count(page * PAGE_SIZE + 1)} to ${format.count(page * PAGE_SIZE + shown.length)} of ${format.count(matches.length)}
      <//>`}`;
}

/** The footer of a paged list. A button without a handler is disabled. */
export const PageButtons = ({ onPrevious, onNext, labels = ['Previous', 'Next'], children }) => html`
  <footer class="list-pages">
    <span class="detail" role="status">${children}</span>
    <button type="button" class="btn btn-sm btn-default" disabled=${!onPrevious} onClick=${onPrevious || null}>${labels[0]}</button>
    <button type="button" class="btn btn-sm btn-default" disabled=${!onNext} onClick=${onNext || null}>${labels[1]}</button>
  </footer>`;
