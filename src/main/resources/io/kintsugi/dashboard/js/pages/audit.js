import { html, useState } from '../lib.js';
import { useResource } from '../api.js';
import { Card, Detail, Dialog, DialogButton, Empty, Facts, Loaded, PageHeader, Status, Table, Time } from '../components.js';
import { PageButtons } from '../filtered-table.js';
import { FilterForm, readFilters, refusedFilters } from '../url-filters.js';
import * as format from '../format.js';

const PAGE_SIZE = 50;
const KINDS = [['', 'Everything'], ['changes', 'Changes and sign-ins'], ['failed-logins', 'Failed sign-ins']];
const PERIODS = [['', 'Any time'], ['1h', 'Last hour'], ['24h', 'Last 24 hours'], ['7d', 'Last 7 days'], ['30d', 'Last 30 days']];
const FILTERS = [
  { name: 'search', label: 'Search', placeholder: 'Bucket, key, action or address', maxlength: 200 },
  { name: 'user', label: 'User', placeholder: 'Anyone', list: 'audit-users', invalid: 'No user can have this name.' },
  { name: 'kind', label: 'Show', options: KINDS },
  { name: 'period', label: 'Period', options: PERIODS },
];

/** Turns an operation id such as `createS3Key` into `Create S3 key`. */
const actionLabel = (action) => format.words(action.replace(/S3|LDAP/, '-$&-')).trim().replace(/\bs3\b/, 'S3').replace(/\b(acl|cors|iam|ldap|oidc)\b/, (word) => word.toUpperCase());

/** A target is a request path, followed by `name=value` fields of the response. */
function subjectOf({ target, protocol }) {
  if (!target.startsWith('/')) return target;
  const field = protocol === 's3' ? / (?:accessKey|targetUser|user|userOrGroup|bucket|group|name)="?([^\s"]+)/ : / (?:name|access_key|id)=(\S+)/;
  const subject = target.match(field)?.[1] ?? target.split(' ')[0].replace(protocol === 'rest' ? /^\/((api\/v1|admin)\/)?/ : /^\//, '');
  return subject + (target.match(/ (?:access|public|status|bypass_governance)=\S+/g) ?? []).join('').replaceAll('"', '');
}

function callerOf({ user, protocol, action }) {
  if (user || action === 'failedLogin') return user || format.MISSING;
  return protocol === 'local' ? '(on the machine)' : '(anonymous)';
}

function Outcome({ outcome }) {
  if (!outcome) return html`<${Status} tone="warning">Unknown<//>`;
  return outcome === 'OK' ? html`<${Status} tone="success">Succeeded<//>` : html`<${Status} tone="danger" value=${outcome} />`;
}

const EntryDialog = ({ entry }) => html`
  <${Dialog} title=${actionLabel(entry.action)}>
    <${Facts} items=${[
      ['Time', new Date(entry.time).toLocaleString(undefined, { dateStyle: 'medium', timeStyle: 'long' })],
      ['User', callerOf(entry)],
      ['Credential', entry.credential || null],
      ['Client', `${entry.client}, over ${entry.protocol.toUpperCase()}`],
      ['Node', entry.node],
      ['Operation', html`<code>${entry.action}</code>`],
      ['Target', html`<code>${entry.target}</code>`],
      ['Outcome', html`<${Outcome} outcome=${entry.outcome} /><${Detail}>${!entry.outcome && 'The call is still running, or its node stopped.'}<//>`],
    ]} />
  <//>`;

const COLUMNS = [
  ['Action', (entry) => html`<span class="name">${actionLabel(entry.action)}</span><${Detail}>${subjectOf(entry)}<//>`, 'subject'],
  ['User and key', (entry) => html`${callerOf(entry)}<${Detail}><span class="identifier">${entry.credential}</span><//>`, 'text-break'],
  ['Client', (entry) => html`<span class="identifier">${entry.client}</span>`],
  ['Time', (entry) => html`<${Time} value=${entry.time} />`],
  ['Outcome', (entry) => html`<${Outcome} outcome=${entry.outcome} />`],
  ['', (entry) => html`<${DialogButton} dialog=${html`<${EntryDialog} entry=${entry} />`}>Details<//>`, 'row-actions'],
];

export function AuditPage({ query }) {
  const filters = readFilters(FILTERS, query);
  // The cursors that led to the current page. They are valid only for the same filters.
  const [paging, setPaging] = useState({});
  const cursors = paging.query === String(query) ? paging.cursors : [];
  const setCursors = (changed) => setPaging({ query: String(query), cursors: changed });
  const parameters = new URLSearchParams([...filters, ['limit', PAGE_SIZE], ...cursors.slice(-1).map((cursor) => ['after', cursor])]);
  const entries = useResource(`/api/v1/audit?${parameters}`);
  const users = useResource('/api/v1/users', [], 0).data?.users ?? [];
  const refused = refusedFilters(FILTERS, entries.error);
  const empty = html`<${Empty} icon="journal-text" title=${filters.length ? 'No entries match the filters' : 'No entries yet'}>
    ${parameters.has('search') && 'In a long log, older entries match only whole names.'}<//>`;
  return html`
    <${PageHeader} title="Audit log" subtitle="Changes, sign-ins, share links and temporary keys, newest first. Ordinary reads and writes of objects are not recorded." />
    <${Card} id="audit">
      <${FilterForm} query=${query} filters=${FILTERS} refused=${refused} submitLabel="Search">
        <datalist id="audit-users">${[...users.map(({ name }) => name), 'Anonymous'].map((name) => html`<option value=${name} />`)}</datalist>
      <//>
      <${Loaded} resource=${Object.keys(refused).length ? { data: { entries: [] } } : entries}>
        ${({ entries: rows, next_after: next }) => html`
          <${Table} rows=${rows} columns=${COLUMNS} empty=${empty} />
          ${(next != null || cursors.length > 0) && html`
            <${PageButtons} labels=${['Newer', 'Older']} onPrevious=${cursors.length > 0 && (() => setCursors(cursors.slice(0, -1)))}
              onNext=${next != null && (() => setCursors([...cursors, next]))}>Page ${cursors.length + 1}<//>`}`}
      <//>
    <//>`;
}
