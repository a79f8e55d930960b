import { html, useRef, useState } from '../lib.js';
import { request, url } from '../api.js';
import { ActionButton, Choices, Field, FormDialog, reveal } from '../components.js';
import * as format from '../format.js';

const INTERVALS = [['off', 'Only when asked'], ['5s', 'Continuously'], ['1m', 'Every minute'], ['10m', 'Every 10 minutes'], ['1h', 'Every hour'], ['24h', 'Every day']];
const SOURCE_FIELDS = ['endpoint', 'access_key', 'secret_key', 'session_token', 'region', 'ca_certificates'];

export const importLink = (id) => url`#/import?id=${id}`;

export const intervalLabel = (interval) => INTERVALS.find(([value]) => value === interval)?.[1] ?? `Every ${interval}`;

export const limitText = (job) => (job?.bytes_per_second ? format.bytes(job.bytes_per_second) : '');

function PaceFields({ job }) {
  const interval = job?.interval ?? 'off';
  const intervals = [...new Set([...INTERVALS.map(([value]) => value), interval])].map((value) => [value, intervalLabel(value)]);
  return html`
    <${Field} half name="limit" param="bytes_per_second" label="Bandwidth limit per second" value=${limitText(job)} placeholder="No limit" help="For example 50 MB." />
    <${Field} half name="interval" label="Catch up with the source" options=${intervals} value=${interval} />`;
}

const KeyFields = (attributes) => html`
  <${Field} half name="access_key" label="Access key" ...${attributes} />
  <${Field} half name="secret_key" label="Secret key" type="password" autocomplete="new-password" ...${attributes} />`;

const SessionTokenField = () => html`
  <${Field} half name="session_token" label="Session token" type="password" autocomplete="new-password" help="Only for temporary keys." />`;

/** Takes names as text, which also works for a key that cannot list buckets, or lets the user pick from the source's. */
function BucketChoice({ value = [] }) {
  const element = useRef();
  const [listing, setListing] = useState();
  const [error, setError] = useState();
  async function list() {
    const fields = element.current.closest('form').elements;
    if (!SOURCE_FIELDS.every((name) => fields[name].reportValidity())) return;
    const source = Object.fromEntries(SOURCE_FIELDS.map((name) => [name, fields[name].value || undefined]));
    try {
      const { buckets } = await request('POST', '/api/v1/import-sources/buckets', { ...source, path_style: fields.path_style.checked });
      const typed = format.list(fields.bucket_names.value);
      setListing({ buckets, chosen: typed.length ? typed : buckets });
    } catch (cause) {
      setError(cause);
    }
  }
  if (listing) {
    return html`
      <${Choices} name="buckets" label="Buckets" options=${listing.buckets} value=${listing.chosen} empty="The source has no buckets." />
      <div class="full"><${ActionButton} action=${() => setListing()}>Import all buckets, also future ones<//></div>`;
  }
  return html`
    <${Field} name="bucket_names" label="Buckets" value=${value.join(', ')} placeholder="All, also future ones" help="Names, separated by commas." />
    <div class="full" ref=${element}>
      <${ActionButton} action=${() => (setError(), list())}>Choose from the source<//>
      ${error && html`<div class="alert alert-danger mt-2 mb-0" role="alert" ref=${reveal}>${error.message}</div>`}
    </div>`;
}

/** @param previous an import whose settings are copied. Its keys are forgotten when it ends, so they must be entered again. */
export function NewImportDialog({ previous }) {
  const [dryRun, setDryRun] = useState(!previous);
  const [move, setMove] = useState(Boolean(previous?.move));
  async function start({ limit, bucket_names: names, buckets, ...values }) {
    if (buckets?.length === 0) throw new Error('Choose at least one bucket.');
    const job = await request('POST', '/api/v1/imports', { ...values, buckets: buckets ?? format.list(names), bytes_per_second: limit || 0 });
    location.hash = importLink(job.id);
  }
  return html`
    <${FormDialog} title="Import from another S3 server" submitLabel=${dryRun ? 'Start dry run' : move ? 'Start move' : 'Start import'} onSubmit=${start}>
      <${Field} name="endpoint" type="url" label="S3 endpoint of the source" required value=${previous?.endpoint} placeholder="http://minio:9000"
        help="The source can stay in use, and only a move changes it. The key must be allowed to read everything, including bucket settings." />
      <${KeyFields} required />
      <${BucketChoice} value=${previous?.buckets} />
      <${Field} name="prefix" label="Key prefix" value=${previous?.prefix} placeholder="All keys" />
      <${Field} name="move" type="checkbox" label="Move: delete at the source what is safe here" value=${move} onChange=${(event) => setMove(event.target.checked)}
        help="For disks without room for a second copy. Old versions are deleted there at once, and current ones when you finish." />
      <${Field} name="users" type="checkbox" label="Also import MinIO's users, groups, keys and policies" value=${previous?.users ?? true}
        help="Applications then keep their credentials. This needs the key of MinIO's root user." />
      <${PaceFields} job=${previous} />
      <${Field} name="dry_run" type="checkbox" label="Dry run" value=${dryRun} onChange=${(event) => setDryRun(event.target.checked)}
        help="Only counts what would be copied, and lists what would be left out." />
      <${Field} name="merge" type="checkbox" label="Merge into buckets that exist here" value=${previous?.merge}
        help="Objects that are already here win." />
      <details class="full more-fields">
        <summary>More options</summary>
        <div class="fields">
          <${Field} half name="region" label="Region" value=${previous?.region} placeholder="Detected" />
          <${SessionTokenField} />
          <${Field} name="path_style" type="checkbox" label="Path-style addressing" value=${previous?.path_style ?? true} />
          <${Field} name="ca_certificates" type="textarea" rows="4" label="Certificate to trust" value=${previous?.ca_certificates}
            help="In PEM format, if the source has a self-signed certificate or a private authority." />
        </div>
      </details>
    <//>`;
}

export function ChangeImportDialog({ job }) {
  function save({ limit = '', ...values }) {
    // The limit is shown rounded, so it is sent only if it was edited.
    const limitChange = limit === limitText(job) ? {} : { bytes_per_second: limit || 0 };
    return request('PATCH', url`/api/v1/imports/${job.id}`, { ...values, ...limitChange });
  }
  return html`
    <${FormDialog} title="Change ${job.id}" submitLabel="Save" done="Import changed" onSubmit=${save}>
      <${PaceFields} job=${job} />
      <${KeyFields} placeholder="Unchanged" />
      <${SessionTokenField} />
    <//>`;
}
