import { html, useState } from '../lib.js';
import { can, request, url, useResource } from '../api.js';
import { Advice } from '../advice.js';
import { Card, Detail, DialogButton, Facts, Field, FormDialog, Loaded, Status } from '../components.js';
import { changedValues, parseIfEdited } from '../edits.js';
import * as format from '../format.js';
import { countObjects } from '../safety.js';
import { STANDARD, bucketClassOptions, useStorageClasses } from './storage-classes.js';
import { BucketClassPreview } from './transitions.js';

const AUTO = 'auto';
const OTHER = 'other';
const CLASSES = [['standard', 'Standard'], ['important', 'Important'], ['critical', 'Critical']];
const STRATEGIES = [
  ['RoundRobin', 'Each origin in turn'],
  ['SizeBased', 'Origins for their size'],
  ['LeastLoaded', 'The emptiest origins'],
  ['CostAware', 'The cheapest origins'],
  ['LatencyAware', 'The fastest origins'],
  ['ConsistentHash', 'Origins chosen by key'],
  ['Replicated', 'Every origin, as a copy'],
];
const SHORTAGE = [['degrade', 'Write with more overhead'], ['refuse', 'Refuse writes']];
const REMOTE_WRITES = [
  ['wait', 'Before a write succeeds'],
  ['defer', 'Later, if a spare is local'],
  ['defer-without-spare', 'Later, even with no spare'],
];

const labelOf = (options, key) => options.find(([candidate]) => candidate === key)?.[1] ?? key;

export const layoutName = ({ k, m }) => `${k}+${m}`;

export function Tolerance({ bucket }) {
  if (!bucket?.objects) return html`<span class="detail">No objects</span>`;
  const { survives_losses: survives, spare_shards: spare } = bucket;
  const { unreadable, reduced } = countObjects(bucket);
  const tone = survives < 1 ? 'danger' : reduced ? 'warning' : 'success';
  return html`
    <${Status} tone=${tone}>${unreadable ? `${format.count(unreadable)} unreadable` : format.plural(survives, 'loss', 'losses')}<//>
    <${Detail}>${reduced > 0 ? `${format.count(reduced)} degraded` : spare > survives && format.plural(spare, 'spare shard')}<//>`;
}

/** Changes a bucket. The precondition keeps the request from creating one that was deleted. */
export const updateBucket = (name, change) => request('PUT', url`/api/v1/buckets/${name}`, change, { 'If-Match': '*' });

function describeTolerance({ m, survives_losses: disks, survives_group_losses: groups }) {
  if (!m) return 'Survives no loss';
  if (!disks) return `Survives ${format.plural(m, 'lost shard')}${disks === 0 ? ', but no lost disk' : ''}`;
  const nodes = groups ? `, or ${format.plural(groups, 'node or zone', 'nodes or zones')}` : ', but no lost node';
  return `Survives ${format.plural(disks, 'lost disk')}${groups == null ? '' : nodes}`;
}

const describeCost = ({ k, m }) => `1 TB takes ${format.count((k + m) / k)} TB`;
const describeRoom = ({ usable_bytes: bytes }) => (bytes == null ? 'no known limit' : `room for ${format.bytes(bytes)} more`);

function Consequences({ layout }) {
  if (!layout) return null;
  return html`
    <span class="detail">${describeTolerance(layout)} · ${describeCost(layout)} · ${describeRoom(layout)}</span>
    ${!layout.fits && html`<${Status} tone="warning">Needs more disks or nodes<//>`}
    ${!layout.holds_bucket && html`<${Status} tone="danger">The data would not fit<//>`}`;
}

/**
 * Radio buttons for the layouts that suit the pool, each with its cost. `readLayout` reads them.
 *
 * @param bucket undefined for a new bucket
 */
export function LayoutPicker({ bucket }) {
  const [choice, setChoice] = useState(!bucket || bucket.layout_mode === AUTO ? AUTO : layoutName(bucket.layout));
  const [other, setOther] = useState(bucket?.layout ?? { k: 2, m: 1 });
  const valid = Number.isInteger(other.k + other.m) && other.k >= 1 && other.k <= 16 && other.m >= 0 && other.m <= 8;
  const name = bucket?.name ?? '';
  const suggested = useResource(url`/api/v1/pool/layouts?bucket=${name}`);
  const custom = useResource(choice === OTHER && valid ? url`/api/v1/pool/layouts?bucket=${name}&k=${other.k}&m=${other.m}` : null);
  const find = (resource, wanted) => resource.data?.layouts.find((layout) => layoutName(layout) === wanted);
  const selected = choice === OTHER ? find(custom, layoutName(other)) : find(suggested, choice);
  const option = (value, title, layout) => html`
    <label class="form-check" key=${value}>
      <input class="form-check-input" type="radio" name="layout" value=${value} checked=${choice === value} onChange=${() => setChoice(value)} />
      <span><strong>${title}</strong><${Consequences} layout=${layout} /></span>
    </label>`;
  const shards = (field, label, min, max) => html`
    <${Field} half name=${field} label=${label} type="number" required min=${min} max=${max} value=${other[field] || min}
      onInput=${(event) => setOther({ ...other, [field]: event.target.valueAsNumber })} />`;
  return html`
    <fieldset class="full layout-choices">
      <legend class="form-label">Data shards + parity shards</legend>
      <${Loaded} resource=${suggested}>
        ${({ automatic, layouts }) => [
          option(AUTO, `Automatic: ${layoutName(automatic)} now, and follows the pool`, automatic),
          ...layouts.map((layout) => option(layoutName(layout), layoutName(layout), layout)),
          option(OTHER, 'Another layout', choice === OTHER && selected),
        ]}
      <//>
    </fieldset>
    ${choice === OTHER && [shards('k', 'Data shards', 1, 16), shards('m', 'Parity shards', 0, 8)]}
    ${selected && (selected.lowers_protection || !selected.m) && html`
      <${Field} key=${layoutName(selected)} name="confirm_lower_protection" type="checkbox" required label="Accept less protection"
        help=${selected.m ? `Objects will survive fewer failures than as ${layoutName(bucket.layout)}.` : 'One failed disk loses data.'} />`}`;
}

/** Returns `auto` or the shard counts that a `LayoutPicker` has contributed to the values of its form. */
export function readLayout({ layout = AUTO, k, m }) {
  if (layout === AUTO) return AUTO;
  const [data, parity] = layout === OTHER ? [k, m] : layout.split('+').map(Number);
  return { k: data, m: parity };
}

function LayoutDialog({ bucket }) {
  function save(values) {
    if (!values.layout) throw new Error('The layouts have not been loaded yet.');
    return updateBucket(bucket.name, { layout: readLayout(values), confirm_lower_protection: values.confirm_lower_protection });
  }
  return html`
    <${FormDialog} wide title="Layout of ${bucket.name}" submitLabel="Change layout" done="Layout saved" onSubmit=${save}>
      <${LayoutPicker} bucket=${bucket} />
      <p class="full detail">
        ${bucket.usage.objects > 0 && `The ${format.bytes(bucket.usage.bytes)} in this bucket are restriped in the background and stay readable. `}
        Objects of up to 128 KiB are stored as whole copies: one more than there are parity shards.
      </p>
    <//>`;
}

function PlacementDialog({ bucket }) {
  const { mode, max_backlog_bytes: backlog } = bucket.remote_writes;
  const initial = { class: bucket.class, strategy: bucket.strategy, on_shortage: bucket.on_shortage, mode };
  const [picked, setPicked] = useState(initial);
  const dropsCopies = initial.strategy === 'Replicated' && picked.strategy !== 'Replicated';
  const dropsSpare = mode !== picked.mode && picked.mode === 'defer-without-spare';
  const select = (name, label, options, help) => html`
    <${Field} name=${name} label=${label} options=${options} value=${initial[name]} help=${help}
      onChange=${(event) => setPicked({ ...picked, [name]: event.target.value })} />`;
  function save(values) {
    const { mode: newMode, ...change } = changedValues(picked, initial);
    const limit = parseIfEdited(values.backlog, format.bytes(backlog), undefined);
    if (newMode || limit !== undefined) change.remote_writes = { mode: newMode, max_backlog_bytes: limit };
    return updateBucket(bucket.name, { ...change, confirm_lower_protection: values.confirm_copies });
  }
  return html`
    <${FormDialog} title="Placement of ${bucket.name}" submitLabel="Save" done="Saved" onSubmit=${save}>
      ${select('class', 'Class', CLASSES, 'Among equally damaged objects, those of a higher class are repaired first.')}
      ${select('strategy', 'Place shards on', STRATEGIES)}
      ${dropsCopies && html`
        <${Field} name="confirm_copies" type="checkbox" required label="Accept less protection"
          help="The layout ${layoutName(bucket.layout)} replaces the copies on every origin." />`}
      ${select('on_shortage', 'If too few origins are available', SHORTAGE)}
      ${select('mode', 'Upload to remote origins', REMOTE_WRITES, 'A spare is one shard more than reading needs.')}
      ${dropsSpare && html`
        <${Field} name="confirm_spare" type="checkbox" required label="Accept the risk"
          help="Until its upload, a new object is lost if one local disk fails." />`}
      <${Field} key="backlog" name="backlog" label="Wait once the uploads are behind by" required value=${format.bytes(backlog)} />
    <//>`;
}

function StorageClassDialog({ bucket, classes }) {
  const [chosen, setChosen] = useState(bucket.storage_class);
  return html`
    <${FormDialog} title="Storage class of ${bucket.name}" submitLabel="Save" done="Storage class saved" onSubmit=${(values) => updateBucket(bucket.name, values)}>
      <${Field} name="storage_class" label="Storage class" options=${bucketClassOptions(classes)} value=${bucket.storage_class}
        onChange=${(event) => setChosen(event.target.value)}
        help="Objects move there in the background and stay readable. Those that a client or a rule has given a class stay where they are." />
      ${chosen !== bucket.storage_class && can('admin') && html`<${BucketClassPreview} key=${chosen} bucket=${bucket.name} storageClass=${chosen} />`}
    <//>`;
}

/** The queue is that of all buckets, and its size at the start is unknown. */
function Restripe() {
  const { data, error } = useResource('/api/v1/tasks', ['task'], 5_000);
  if (!data) return error ? 'Unknown' : format.MISSING;
  const task = data.tasks.find(({ kind }) => kind === 'restripe');
  if (!task) return 'Nothing is queued';
  const { remaining, eta_seconds: eta } = task.progress ?? {};
  return html`
    <${Status} value=${task.state} /> <a href="#/tasks">Tasks</a>
    <${Detail}>${remaining != null && `${format.plural(remaining, 'segment')} left in all buckets${eta ? `, about ${format.duration(eta)}` : ''}`}<//>
    <${Detail}><${Advice} text=${task.reason} /><//>`;
}

export function LayoutTab({ settings: { bucket } }) {
  const monitors = can('monitoring:read');
  const classes = useStorageClasses();
  const ownLayout = bucket.storage_class === STANDARD;
  const choices = useResource(monitors && ownLayout ? url`/api/v1/pool/layouts?bucket=${bucket.name}` : null).data;
  const present = choices?.layouts.find((layout) => layoutName(layout) === layoutName(bucket.layout));
  const better = present && choices.automatic.survives_losses > present.survives_losses && choices.automatic;
  const change = (dialog) => can('admin') && html`<${DialogButton} dialog=${dialog}>Change<//>`;
  const fixed = ownLayout ? 'Fixed' : 'That of its storage class';
  const mode = bucket.layout_mode === AUTO ? 'Automatic: follows the pool, never to less protection' : fixed;
  const survives = classes.find(({ name }) => name === bucket.storage_class)?.survives_losses;
  const facts = bucket.strategy === 'Replicated' ? [['Layout', 'Not used: every origin has a full copy']] : [
    ['Layout', html`${layoutName(bucket.layout)}<${Detail}>${mode}<//>`],
    ['Protection', html`
      ${describeTolerance(present ?? { ...bucket.layout, survives_losses: survives })}
      <${Detail}>${better && `The pool allows ${layoutName(better)}, which survives ${format.plural(better.survives_losses, 'lost disk')}.`}<//>`],
    ['Cost', html`${describeCost(bucket.layout)}<${Detail}>${present && `The pool has ${describeRoom(present)}`}<//>`],
  ];
  return html`
    <div class="columns even">
      <${Card} title="Layout" id="layout" actions=${ownLayout && change(html`<${LayoutDialog} bucket=${bucket} />`)}>
        <${Facts} items=${[...facts, ...(monitors ? [['Restripe', html`<${Restripe} />`]] : [])]} />
      <//>
      <${Card} title="Placement" id="placement" actions=${change(html`<${PlacementDialog} bucket=${bucket} />`)}>
        <${Facts} items=${[
          ['Class', labelOf(CLASSES, bucket.class)],
          ['Shards go to', labelOf(STRATEGIES, bucket.strategy)],
          ['Too few origins', labelOf(SHORTAGE, bucket.on_shortage)],
          ['Remote uploads', html`${labelOf(REMOTE_WRITES, bucket.remote_writes.mode)}<${Detail}>${bucket.remote_writes.effect}<//>`],
        ]} />
      <//>
      ${(classes.length > 1 || !ownLayout) && html`
        <${Card} title="Storage class" id="storage-class" actions=${change(html`<${StorageClassDialog} bucket=${bucket} classes=${classes} />`)}>
          <${Facts} items=${[['Objects that name none', monitors ? html`<a href="#/origins?tab=classes">${bucket.storage_class}</a>` : bucket.storage_class]]} />
        <//>`}
    </div>`;
}
