// The overview's table of storage classes.
import { html } from '../lib.js';
import { Card, Detail, Progress, Status, Table } from '../components.js';
import * as format from '../format.js';
import { fillTone, usedShare } from '../safety.js';

const HORIZON_SECONDS = 365 * 86_400;

const ifKnown = (cell) => ({ contents }) => (contents ? cell(contents) : html`<${Status} tone="secondary">Unknown<//>`);

function describeForecast({ overflow, full_in_seconds: seconds }) {
  if (overflow) return `Overflows into ${overflow.storage_class} at ${overflow.percent}%`;
  if (seconds == null) return 'No forecast yet';
  return seconds < HORIZON_SECONDS ? `Full in about ${format.duration(seconds)}` : 'Not full within a year';
}

function Room({ row }) {
  if (row.capacity_bytes == null) return 'No known limit';
  if (!row.capacity_bytes) return html`<${Status} tone="danger">Too few origins<//>`;
  const used = usedShare(row);
  return html`
    ${format.bytes(row.usable_bytes)}
    <${Progress} fraction=${used} label="Used space of ${row.name}" tone=${row.overflow ? 'accent' : fillTone(used)} />
    <${Detail}>${describeForecast(row)}<//>`;
}

const COLUMNS = [
  ['Class', ({ name, layout, origins }) => html`<strong class="name">${name}</strong><${Detail}>${layout} on ${format.plural(origins.length, 'origin')}<//>`],
  ['Stored', ifKnown(({ bytes }) => format.bytes(bytes)), 'number'],
  ['Room', (row) => html`<${Room} row=${row} />`],
  ['Survives', ifKnown(({ survives_losses: losses }) => html`
    <${Status} tone=${losses < 1 ? 'danger' : 'success'}>${losses < 0 ? 'Unreadable' : format.plural(losses, 'loss', 'losses')}<//>`)],
  ['Waiting to move in', ifKnown(({ waiting_objects: objects, waiting_bytes: bytes, wait_reason: reason }) => (objects
    ? html`${format.plural(objects, 'version')} (${format.bytes(bytes)})<${Detail}>${format.words(reason)}<//>`
    : 'Nothing'))],
];

export const ClassStatus = ({ classes }) => classes && html`
  <${Card} title="Storage classes" id="class-status"><${Table} rows=${classes} columns=${COLUMNS} rowKey=${(row) => row.name} /><//>`;
