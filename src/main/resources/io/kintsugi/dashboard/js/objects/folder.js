// One page of a folder, with search, paging and the actions on a selection.
import { html, useEffect, useRef, useState } from '../lib.js';
import { can, request, url, useResource } from '../api.js';
import { withLinkKey } from '../session-keys.js';
import { ActionButton, Card, DialogButton, Empty, Icon, Loaded, PageHeader, ReadOnlyNotice, Status, Table, Time, toast } from '../components.js';
import { UploadControls } from '../uploads.js';
import * as format from '../format.js';
import { DeleteSelectionDialog } from './deletion.js';
import { cursorBefore, entriesOf, listingPath } from './listing.js';
import { Breadcrumbs, DownloadLink, fileNameOf, folderOf, useRights, visibleName } from './location.js';
import { MoveButton, mayMove } from './move.js';
import { iconOf } from './preview.js';
import { ShareButton } from './share.js';
import { UndeleteButton, mayRestore } from './versions.js';

const PAGE_SIZES = [25, 100, 500, 1000];
export const DEFAULT_PAGE_SIZE = 100;
const SEARCH_DELAY_MILLIS = 300;
const MAX_LINK_LENGTH = 7_000;
const MAX_REMEMBERED_PAGES = 10_000;

/** The cursor of the page before each page of the latest listing. A store can only be listed forwards. */
const trail = { listing: null, previous: new Map() };

function trailOf(listing) {
  if (trail.listing !== listing) Object.assign(trail, { listing, previous: new Map() });
  if (trail.previous.size > MAX_REMEMBERED_PAGES) trail.previous.delete(trail.previous.keys().next().value);
  return trail.previous;
}

/** Reads the part of the route that describes a page of a folder. */
export function readView(query) {
  const view = Object.fromEntries(['prefix', 'search', 'after', 'deleted'].map((name) => [name, query.get(name) ?? '']));
  return { ...view, size: PAGE_SIZES.find((size) => size === Number(query.get('size'))) };
}

export function SearchForm({ bucket, view }) {
  const input = useRef();
  const timer = useRef();
  const text = () => input.current.value.toWellFormed();
  const search = () => location.replace(bucket.link({ ...view, search: text(), after: '' }));
  const cancel = () => clearTimeout(timer.current);
  function onInput() {
    cancel();
    timer.current = setTimeout(search, SEARCH_DELAY_MILLIS);
  }
  function onSubmit(event) {
    event.preventDefault();
    cancel();
    search();
  }
  useEffect(() => cancel, []);
  useEffect(() => {
    if (document.activeElement !== input.current) input.current.value = view.search;
  }, [view.search]);
  return html`
    <form class="object-search" role="search" onSubmit=${onSubmit}>
      <input class="form-control" type="search" name="search" ref=${input} onInput=${onInput} maxlength="1024" autocomplete="off"
        aria-label="Search by the start of a name" placeholder="Name starts with…" />
    </form>`;
}

function Toolbar({ bucket, view, rights }) {
  const toggleDeleted = ({ target }) => (location.hash = bucket.link({ ...view, deleted: target.checked && 'true', after: '' }));
  return html`
    <div class="card-header">
      <${SearchForm} bucket=${bucket} view=${view} />
      ${view.search && rights.may('ListBucket') && html`
        <a class="btn btn-sm btn-default me-auto" title="Show all names from here on"
          href=${bucket.link({ ...view, search: '', after: cursorBefore(view.prefix + view.search) })}>Jump to this name</a>`}
      ${rights.versioning && rights.may('ListBucketVersions') && html`
        <label class="form-check form-switch mb-0">
          <input class="form-check-input" type="checkbox" role="switch" name="deleted" checked=${!!view.deleted} onChange=${toggleDeleted} />
          Show deleted
        </label>`}
    </div>`;
}

/** @param names those in the folder to download; none for all of it */
async function downloadArchive(bucket, prefix, names = []) {
  const path = bucket.archive(prefix) + names.map((name) => url`&entry=${name}`).join('');
  if (path.length > MAX_LINK_LENGTH) throw new Error('Too many names are selected. Select fewer, or download the whole folder.');
  // A browser does not say why a download was refused, so only a refusal is fetched here.
  await request('HEAD', path).catch(() => request('GET', path));
  Object.assign(document.createElement('a'), { href: withLinkKey(path), download: '' }).click();
}

export function SelectAll({ rows, selected, onSelect }) {
  const all = selected.length === rows.length;
  return html`
    <label class="form-check mb-0">
      <input class="form-check-input" type="checkbox" name="all" checked=${all} indeterminate=${selected.length > 0 && !all}
        onChange=${() => onSelect(all ? [] : rows.map((row) => row.key))} />
      ${selected.length ? `${format.count(selected.length)} selected` : 'Select all on this page'}
    </label>`;
}

function SelectionBar({ bucket, prefix, rights, rows, selected, onSelect }) {
  const files = selected.filter((row) => !row.delete_marker);
  const names = files.map(({ key }) => key.slice(prefix.length));
  function download() {
    if (files.length < selected.length) toast('Deleted objects are not downloaded.', 'info');
    return downloadArchive(bucket, prefix, names);
  }
  return html`
    <div class="selection-bar">
      <${SelectAll} rows=${rows} selected=${selected} onSelect=${onSelect} />
      ${files.length > 0 && rights.may('GetObject') && html`<${ActionButton} action=${download}>Download selected<//>`}
      ${files.length > 0 && mayMove(bucket, rights) && html`
        <${MoveButton} bucket=${bucket} rights=${rights} source=${prefix} names=${names} onDone=${() => onSelect([])}>Move selected<//>`}
      ${selected.length > 0 && rights.may('DeleteObject') && html`
        <${DialogButton} dialog=${html`
          <${DeleteSelectionDialog} bucket=${bucket} rights=${rights} selection=${selected} onDone=${() => onSelect([])} />`}>
          Delete selected
        <//>`}
    </div>`;
}

export function Pager({ bucket, view, next, children }) {
  const previous = trailOf(bucket.link({ ...view, after: '' }));
  const link = (after, label, onClick) => html`
    <a class="btn btn-sm btn-default" href=${bucket.link({ ...view, after })} onClick=${onClick}>${label}</a>`;
  const resize = ({ target }) => (location.hash = bucket.link({ ...view, size: target.value }));
  return html`
    <footer class="object-pager">
      ${view.after && link('', 'First page')}
      ${previous.has(view.after) && link(previous.get(view.after), 'Previous page')}
      ${next != null && link(next, 'Next page', () => previous.set(next, view.after))}
      ${children}
      <label class="detail ms-auto">
        Per page
        <select class="form-select form-select-sm" name="size" value=${view.size ?? DEFAULT_PAGE_SIZE} onChange=${resize}>
          ${PAGE_SIZES.map((size) => html`<option value=${size}>${size}</option>`)}
        </select>
      </label>
    </footer>`;
}

function RowActions({ bucket, rights, row }) {
  if (row.delete_marker) return mayRestore(rights) && html`<${UndeleteButton} bucket=${bucket} objectKey=${row.key} />`;
  return html`
    ${mayMove(bucket, rights) && html`<${MoveButton} bucket=${bucket} rights=${rights} source=${row.key}>Rename<//>`}
    ${!row.folder && rights.may('GetObject') && html`
      <${ShareButton} bucket=${bucket} objectKey=${row.key} /><${DownloadLink} bucket=${bucket} objectKey=${row.key} />`}`;
}

function EmptyFolder({ view, rights }) {
  if (view.search) return html`<${Empty} icon="search" title="No name starts with that">Upper and lower case are different.<//>`;
  if (view.after) return html`<${Empty} icon="folder2-open" title="Nothing more in this folder" />`;
  return html`<${Empty} icon="folder2-open" title="Nothing here yet">${rights.may('PutObject') && 'Upload a file to get started.'}<//>`;
}

function Entries({ bucket, view, rights, page }) {
  const [keys, setKeys] = useState([]);
  const isMarker = (entry) => entry.key === view.prefix && entry.size === 0;
  const rows = [...page.common_prefixes.map((key) => ({ key, folder: true })), ...entriesOf(page).filter((entry) => !isMarker(entry))];
  const chosen = new Set(keys);
  const selectable = rights.may('GetObject') || rights.may('DeleteObject');
  const toggle = (key) => setKeys(chosen.has(key) ? keys.filter((other) => other !== key) : [...keys, key]);
  function nameCell({ key, folder, delete_marker }) {
    const name = visibleName(key.slice(view.prefix.length) || key);
    return html`
      <div class="entry">
        ${selectable && html`
          <input class="form-check-input" type="checkbox" aria-label="Select ${name}" checked=${chosen.has(key)} onChange=${() => toggle(key)} />`}
        <a class="name" href=${bucket.link(folder ? { prefix: key, deleted: view.deleted, size: view.size } : { key })}>
          <${Icon} name=${folder ? 'folder-fill' : iconOf(key)} /><span>${name}</span>
        </a>
        ${delete_marker && html`<${Status} value="deleted" />`}
      </div>`;
  }
  const columns = [
    ['Name', nameCell, '', 'key'],
    ['Size', (row) => !row.folder && !row.delete_marker && format.bytes(row.size), 'number', 'size'],
    ['Modified', (row) => !row.folder && html`<${Time} value=${row.modified} />`, '', 'modified'],
    ['', (row) => html`<${RowActions} bucket=${bucket} rights=${rights} row=${row} />`, 'row-actions'],
  ];
  const selected = rows.filter((row) => chosen.has(row.key));
  return html`
    ${page.complete === false && html`
      <div class="outdated">This listing is incomplete. ${page.unreachable_origins.map(({ origin, reason }) => `${origin}: ${reason}`).join(' ')}</div>`}
    ${selectable && rows.length > 0 && html`
      <${SelectionBar} bucket=${bucket} prefix=${view.prefix} rights=${rights} rows=${rows} selected=${selected} onSelect=${setKeys} />`}
    <${Table} columns=${columns} rows=${rows} rowKey=${(row) => row.key} partial=${!!view.after || page.next != null}
      empty=${html`<${EmptyFolder} view=${view} rights=${rights} />`} />
    <${Pager} bucket=${bucket} view=${view} next=${page.next}>
      ${entriesOf(page).some(isMarker) && html`
        <a class="detail" href=${bucket.link({ key: view.prefix })} title="The empty object that keeps this folder">Folder marker</a>`}
    <//>`;
}

function Listing({ bucket, view, rights }) {
  const versions = !!view.deleted && rights.may('ListBucketVersions');
  const path = listingPath(bucket, {
    versions,
    latest: versions,
    prefix: view.prefix + view.search,
    delimiter: '/',
    after: view.after,
    limit: view.size ?? DEFAULT_PAGE_SIZE,
  });
  return html`
    <${Loaded} resource=${useResource(path)}>
      ${(page) => html`<${Entries} key=${path} bucket=${bucket} view=${view} rights=${rights} page=${page} />`}
    <//>`;
}

/** Takes the place of the listing for a caller who may list only some prefixes, or none. */
function PermittedPrefixes({ bucket, rights }) {
  const link = (prefix) => html`
    <a class="name" href=${bucket.link({ prefix: folderOf(prefix), search: fileNameOf(prefix) })}>
      <${Icon} name="folder-fill" /> ${visibleName(prefix) || bucket.name}${fileNameOf(prefix) && '…'}
    </a>`;
  const empty = html`<${Empty} icon="lock" title="You may not list this folder">${rights.may('PutObject') && 'You can upload to it.'}<//>`;
  return html`<${Table} rows=${rights.prefixes} columns=${[['Folders that you can open', link]]} empty=${empty} />`;
}

function Contents({ bucket, view, rights }) {
  const searchesPermitted = view.search && rights.prefixes.some((prefix) => (view.prefix + view.search).startsWith(prefix));
  const lists = rights.may('ListBucket') || searchesPermitted;
  return html`
    ${(lists || view.search) && html`<${Toolbar} bucket=${bucket} view=${view} rights=${rights} />`}
    <${lists ? Listing : PermittedPrefixes} bucket=${bucket} view=${view} rights=${rights} />`;
}

export function Folder({ bucket, query }) {
  const view = readView(query);
  const rights = useRights(bucket, view);
  return html`
    <${Breadcrumbs} bucket=${bucket} path=${view.prefix} />
    <${PageHeader} title=${view.prefix ? visibleName(view.prefix.split('/').at(-2) || view.prefix) : bucket.name}>
      ${(rights.data?.versioning || rights.data?.soft_delete_seconds > 0 || rights.data?.retains_versions) && can('admin') && html`
        <a class="btn btn-default" href=${bucket.link({ history: true, prefix: view.prefix })}><${Icon} name="clock-history" /> History</a>`}
      ${!bucket.isTree && rights.data?.may('ListBucket') && rights.data.may('ListBucketVersions') && html`
        <a class="btn btn-default" href=${bucket.link({ usage: true, prefix: view.prefix })}><${Icon} name="pie-chart" /> Usage</a>`}
      ${rights.data?.may('ListBucket') && rights.data.may('GetObject') && html`
        <${ActionButton} style="btn-default" action=${() => downloadArchive(bucket, view.prefix)}><${Icon} name="download" /> Download as ZIP<//>`}
      ${rights.data?.may_configure && can('monitoring:read') && html`
        <a class="btn btn-default" href=${bucket.link({ settings: 'charts' })}><${Icon} name="graph-up" /> Charts</a>`}
      ${rights.data?.may_configure && html`
        <a class="btn btn-default" href=${bucket.link({ settings: 'general' })}><${Icon} name="gear" /> Settings</a>`}
      ${rights.data?.may('PutObject') && html`
        <${UploadControls} bucket=${bucket} prefix=${view.prefix} mayListUploads=${rights.data.may('ListBucketMultipartUploads')} />`}
    <//>
    <${ReadOnlyNotice} replica=${rights.data?.replica} demoted=${rights.data?.demoted} />
    <${Card} id="objects">
      <${Loaded} resource=${rights}>${(data) => html`<${Contents} bucket=${bucket} view=${view} rights=${data} />`}<//>
    <//>`;
}
