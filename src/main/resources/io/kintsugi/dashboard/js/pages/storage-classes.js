// Storage classes: their list, the proposals for a mixed pool, and the dialog that defines one.
import { html, useState } from '../lib.js';
import { can, fieldError, request, url, useResource } from '../api.js';
import { Card, Choices, ConfirmButton, Detail, DialogButton, Field, FormDialog, Icon, Loaded, Status, Table } from '../components.js';
import * as format from '../format.js';
import { nameChanges } from '../access/permissions.js';

export const STANDARD = 'STANDARD';

const NO_OVERFLOW = 'none';
const DEFAULT_OVERFLOW_PERCENT = 80;
const S3_NAMES = ['REDUCED_REDUNDANCY', 'STANDARD_IA', 'ONEZONE_IA', 'INTELLIGENT_TIERING', 'GLACIER_IR', 'GLACIER', 'DEEP_ARCHIVE'];
const SPEEDS = { fast: 'does not seek', seeking: 'seeks', network: 'over the network', unmeasured: 'not measured' };

const layoutName = ({ k, m }) => `${k}+${m}`;

/** Returns the classes, or none while they load or if the user may not list them. */
export function useStorageClasses() {
  return useResource(can('monitoring:read') ? '/api/v1/storage-classes' : null, ['storage']).data?.storage_classes ?? [];
}

/** Returns the classes that a bucket can have. STANDARD is none of them while another class stands for it. */
export function bucketClassOptions(classes) {
  return classes
    .filter((each) => !each.built_in || each.default)
    .map((each) => [each.name, `${each.name}: ${each.layout ? `${layoutName(each.layout)} on ` : ''}${format.plural(each.origins.length, 'origin')}`]);
}

function readLayout(text) {
  if (!text) return undefined;
  const [, k, m] = /^\s*(\d+)\s*\+\s*(\d+)\s*$/.exec(text) ?? [];
  if (!k) throw fieldError('layout', 'Write the data and parity shards as in 4+2.');
  return { k: Number(k), m: Number(m) };
}

/**
 * Creates a class, or edits `existing`.
 *
 * @param proposal what the fields of a new class start with
 * @param origins all of the pool, with their class and speed
 */
function ClassDialog({ existing, proposal, classes, origins }) {
  const initial = { origins: [], s3_names: [], users: [], ...proposal, ...existing };
  const [overflow, setOverflow] = useState(initial.overflow ?? NO_OVERFLOW);
  const others = classes.filter(({ name }) => name !== existing?.name);
  const offered = origins
    .filter((origin) => origin.storage_class === STANDARD || origin.storage_class === existing?.name)
    .map(({ id, speed }) => [id, `${id} (${SPEEDS[speed]})`]);
  const isFree = (s3Name) => !others.some((other) => other.s3_names?.includes(s3Name));
  function save(values) {
    const members = values.origins ?? [];
    const s3Names = [...(values.default ? [STANDARD] : []), ...(values.s3_names ?? [])];
    const users = values.users?.split(/[\s,]+/).filter(Boolean) ?? [];
    const settings = { layout: readLayout(values.layout), overflow, overflow_percent: values.overflow_percent };
    if (!existing) return request('POST', '/api/v1/storage-classes', { name: values.name, origins: members, s3_names: s3Names, users, ...settings });
    // What the form has left alone may have been changed by someone else meanwhile.
    if (values.layout === layoutName(existing.layout)) delete settings.layout;
    if (overflow === (existing.overflow ?? NO_OVERFLOW)) delete settings.overflow;
    if (values.overflow_percent === existing.overflow_percent) delete settings.overflow_percent;
    return request('PATCH', url`/api/v1/storage-classes/${existing.name}`, {
      ...settings,
      ...nameChanges('origins', existing.origins, members),
      ...nameChanges('s3_names', existing.s3_names, s3Names),
      ...nameChanges('users', existing.users, users),
    });
  }
  return html`
    <${FormDialog} wide title=${existing ? `Edit ${existing.name}` : 'Create a storage class'} submitLabel=${existing ? 'Save' : 'Create'}
      done=${existing ? 'Storage class changed' : 'Storage class created'} onSubmit=${save}>
      ${!existing && html`<${Field} half name="name" label="Name" required value=${initial.name} help="Letters, digits and hyphens." />`}
      <${Field} half name="layout" label="Data shards + parity shards" required=${!!existing} value=${initial.layout && layoutName(initial.layout)}
        help=${existing ? 'Its data is restriped in the background.' : 'Such as 4+2. Leave empty for the default of its origins.'} />
      <${Choices} name="origins" label="Origins" options=${offered} value=${initial.origins} empty="Every origin is in another class." />
      <p class="full detail">Data of other classes moves off these origins in the background, and stays readable.</p>
      <${Field} half name="overflow" label="Overflows into" value=${overflow} onChange=${(event) => setOverflow(event.target.value)}
        options=${[[NO_OVERFLOW, 'Nothing: writes fail when it is full'], ...others.map(({ name }) => name)]} />
      ${overflow !== NO_OVERFLOW && html`
        <${Field} half name="overflow_percent" label="Once it is fuller than, in percent" type="number" min="1" max="100" required
          value=${initial.overflow_percent ?? DEFAULT_OVERFLOW_PERCENT} />`}
      <${Field} key="users" name="users" label="Who may choose it, besides administrators" value=${initial.users.join(', ')} help="Names of users, or * for every user." />
      ${isFree(STANDARD) && html`
        <${Field} name="default" type="checkbox" label="Use it for the data that names no class" value=${initial.s3_names.includes(STANDARD)}
          help="That data moves here from the origins that are in no class." />`}
      <details class="full more-settings">
        <summary>S3 names</summary>
        <div class="fields"><${Choices} name="s3_names" label="Names that stand for this class" options=${S3_NAMES.filter(isFree)} value=${initial.s3_names} /></div>
      </details>
    <//>`;
}

const describeUsers = ({ default: isDefault, users }) =>
  (isDefault || users.includes('*') ? 'Every user' : format.someOf(['Administrators', ...users]));

function ClassTable({ classes, origins }) {
  const actions = (each) => !each.built_in && html`
    <${DialogButton} label="Edit ${each.name}" dialog=${html`<${ClassDialog} existing=${each} classes=${classes} origins=${origins} />`}>Edit<//>
    <${ConfirmButton} label="Remove" title="Remove ${each.name}?" done="Removed ${each.name}"
      action=${() => request('DELETE', url`/api/v1/storage-classes/${each.name}`)}>
      Its origins join STANDARD. This is refused while the class holds data, or a bucket, an overflow or a rule names it.
    <//>`;
  const columns = [
    ['Class', (each) => html`
      <strong class="name">${each.name}</strong> ${each.default && html`<${Status} tone="info">Default<//>`}
      <${Detail}>${each.built_in ? `The origins in no class${each.default ? '' : '; they get no new data'}` : each.s3_names.join(', ')}<//>`],
    ['Origins', (each) => format.someOf(each.origins), 'text-break'],
    ['Layout', (each) => (each.built_in ? 'Per bucket' : html`
      ${layoutName(each.layout)}<${Detail}>Survives ${format.plural(each.survives_losses, 'lost disk')}<//>`)],
    ['Overflow', (each) => (each.overflow ? `${each.overflow} at ${each.overflow_percent}%` : format.MISSING)],
    ...(can('admin') ? [
      ['May be chosen by', (each) => (each.built_in && !each.default ? format.MISSING : describeUsers(each)), 'text-break'],
      ['', actions, 'row-actions'],
    ] : []),
  ];
  return html`<${Table} rows=${classes} columns=${columns} rowKey=${(each) => each.name} />`;
}

function Proposals({ classes, measured: { proposals, unmeasured, origins } }) {
  const describe = (id) => {
    const { speed, service_time_ms: millis } = origins.find((origin) => origin.id === id);
    return `${id} (${millis == null ? SPEEDS[speed] : format.millis(millis)})`;
  };
  const columns = [
    ['Class', ({ name }) => html`<strong class="name">${name}</strong>`],
    ['Origins and their service times', (proposal) => format.someOf(proposal.origins.map(describe)), 'text-break'],
    ['Layout', ({ layout }) => layoutName(layout)],
    ['', (proposal) => can('admin') && html`
      <${DialogButton} label="Review ${proposal.name}" dialog=${html`<${ClassDialog} proposal=${proposal} classes=${classes} origins=${origins} />`}>Review<//>`, 'row-actions'],
  ];
  return (proposals.length > 0 || unmeasured.length > 0) && html`
    <${Card} title="Proposals" id="class-proposals">
      <${Table} rows=${proposals} columns=${columns} rowKey=${({ name }) => name} />
      ${unmeasured.length > 0 && html`
        <div class="card-body">
          Not measured yet: ${format.someOf(unmeasured)}. A deep scan on the Tasks page measures the disks that hold data.
        </div>`}
    <//>`;
}

export function StorageClasses() {
  const listed = useResource('/api/v1/storage-classes', ['storage']);
  const measurements = useResource('/api/v1/storage-class-proposals', ['storage']);
  const render = (classes, measured) => html`
    <${Card} title="Storage classes" id="storage-classes" actions=${can('admin') && html`
      <${DialogButton} dialog=${html`<${ClassDialog} classes=${classes} origins=${measured.origins} />`}><${Icon} name="plus-lg" /> Create class<//>`}>
      <${ClassTable} classes=${classes} origins=${measured.origins} />
    <//>
    <${Proposals} classes=${classes} measured=${measured} />`;
  return html`
    <${Loaded} resource=${listed}>
      ${(data) => html`<${Loaded} resource=${measurements}>${(measured) => render(data.storage_classes, measured)}<//>`}
    <//>`;
}
