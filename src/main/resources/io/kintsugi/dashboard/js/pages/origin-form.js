// The forms that add and edit an origin. Secrets are only ever sent, and only if they were typed.
import { html, useState } from '../lib.js';
import { request, url, useResource } from '../api.js';
import { closeDialog, Dialog, Field, FormDialog, showDialog, Status, reveal } from '../components.js';
import * as format from '../format.js';
import { useStorageClasses } from './storage-classes.js';

export const KINDS = { local: 'Local directory', nfs: 'NFS mount', smb: 'SMB share', sftp: 'SFTP server', s3: 'S3 bucket' };
const ROLES = [['shards', 'Storage for buckets'], ['files', 'Existing files, for a tree']];

const port = (placeholder) => ({ name: 'port', label: 'Port', type: 'number', min: 1, max: 65535, placeholder });
const password = { name: 'password', label: 'Password', secret: true };

/** How each kind of origin is reached. The other members are attributes of the field. */
const CONNECTION_FIELDS = {
  local: [{ name: 'path', label: 'Directory on the node', placeholder: '/mnt/disk9', required: true, half: false }],
  nfs: [
    { name: 'path', label: 'Directory on the mounted export', placeholder: '/mnt/nas/kintsugi', required: true },
    { name: 'mount_point', label: 'Mount point', placeholder: '/mnt/nas' },
  ],
  smb: [
    { name: 'host', label: 'Host', placeholder: 'nas.local', required: true },
    port('445'),
    { name: 'share', label: 'Share', placeholder: 'backup', required: true },
    { name: 'path', label: 'Directory' },
    { name: 'user', label: 'User', required: true },
    password,
    { name: 'workgroup', label: 'Workgroup' },
    { name: 'encrypt', label: 'Encryption in transit', options: [['', 'If the server offers it'], ['true', 'Always']], flag: true },
  ],
  sftp: [
    { name: 'host', label: 'Host', placeholder: 'backup.example.com', required: true },
    port('22'),
    { name: 'user', label: 'User', required: true },
    { name: 'path', label: 'Directory', placeholder: '/srv/kintsugi', required: true },
    password,
    { name: 'passphrase', label: 'Passphrase of the key', secret: true },
    { name: 'private_key', label: 'Private key, instead of a password', secret: true, type: 'textarea', help: 'If it has a certificate, append that.' },
    { name: 'host_keys', label: 'Host keys', secret: true, type: 'textarea', help: "Optional: the server's lines of a known_hosts file. If its key is unknown, you are asked whether to trust it." },
  ],
  s3: [
    { name: 'endpoint', label: 'Endpoint', placeholder: 'https://s3.example.com', help: 'Leave empty for AWS.' },
    { name: 'region', label: 'Region', placeholder: 'us-east-1' },
    { name: 'bucket', label: 'Bucket', required: true },
    { name: 'prefix', label: 'Prefix' },
    { name: 'access_key', label: 'Access key', secret: true },
    { name: 'secret_key', label: 'Secret key', secret: true },
    { name: 'path_style', label: 'Addressing', options: [['', 'Automatic'], ['true', 'Bucket in the path'], ['false', 'Bucket in the host name']], flag: true },
    { name: 'ca_certificates', label: 'Certificate of a private authority', secret: true, type: 'textarea' },
  ],
};

/** The settings of every kind. `cleared` is what an emptied field stands for. */
const GENERAL_FIELDS = [
  { name: 'domain', label: 'Failure domain', help: 'Origins that fail together get the same one.' },
  { name: 'priority', label: 'Priority', type: 'number', min: 0, placeholder: '100', cleared: 100, help: 'Lower values are read first.' },
  { name: 'capacity', label: 'Store at most', size: true, cleared: 0, help: 'Such as 2 TB; 0 is no limit.' },
  { name: 'reserve_bytes', label: 'Keep free', size: true },
  { name: 'bandwidth_limit', label: 'Bandwidth per second', size: true, cleared: 0, help: 'For scans and repairs; 0 is no limit.' },
  { name: 'monthly_download', label: 'Monthly download budget', size: true, cleared: 0, help: 'For scans and repairs; 0 is no limit.' },
  { name: 'monthly_requests', label: 'Monthly request budget', type: 'number', min: 0, cleared: 0, help: 'For scans and repairs; 0 is no limit.' },
  { name: 'cost_per_gb', label: 'Monthly cost per GB', type: 'number', min: 0, step: 'any', cleared: 0, help: 'For placement by cost.' },
  { name: 'weight', label: 'Weight', type: 'number', min: 0, step: 'any', placeholder: '1', cleared: 1, help: 'For placement by consistent hash.' },
  { name: 'size_threshold', label: 'Smallest shard', size: true, cleared: -1, help: 'For placement by size.' },
];

/** Limits and placement concern shards. The rate at which files are read is a setting of their tree. */
const generalFields = (role) => GENERAL_FIELDS.filter(({ name }) => role !== 'files' || name === 'domain' || name === 'priority');

const SWITCHES = [['read_enabled', 'Read from it'], ['write_enabled', 'Write new data to it'], ['remote', 'It is slow or metered, and should hold parity']];

/** What a field shows for an origin's present setting. */
function shownValue({ name, size, secret }, origin) {
  if (!origin || secret) return undefined;
  if (!GENERAL_FIELDS.some((field) => field.name === name)) return origin.settings[name];
  return size && origin[name] ? format.bytes(origin[name]) : origin[name];
}

function SettingField({ field, origin }) {
  const { secret, size, flag, cleared, ...attributes } = field;
  const area = field.type === 'textarea';
  const stored = secret && origin?.credentials.includes(field.name);
  return html`
    <${Field} half=${!area} ...${secret && !area && { type: 'password', autocomplete: 'new-password' }} ...${area && { rows: 2 }}
      ...${attributes} value=${shownValue(field, origin)} ...${stored && { placeholder: 'Stored; leave empty to keep it' }} />`;
}

const SettingFields = ({ fields, origin }) => fields.map((field) => html`<${SettingField} key=${field.name} field=${field} origin=${origin} />`);

/** Returns only the settings that differ from what the form showed, so that all others stay as they are. */
function changedSettings(fields, values, origin) {
  const body = {};
  for (const field of fields) {
    const { name } = field;
    const value = values[name];
    if (String(value ?? '') === String(shownValue(field, origin) ?? '')) continue;
    if (field.secret) body.credentials = { ...body.credentials, [name]: value };
    else if (value === undefined) body[name] = clearedValue(field, origin);
    else body[name] = field.flag ? value === 'true' : value;
  }
  return body;
}

function clearedValue({ name, cleared, flag, size, placeholder }, origin) {
  if (name === 'domain') return origin.id;
  if (name === 'port') return Number(placeholder);
  if (flag) return name === 'path_style' && !!origin.settings.endpoint;
  return cleared ?? (size ? 0 : '');
}

const ChecksDialog = ({ origin }) => html`
  <${Dialog} title="Origin ${origin.id} added">
    <table class="table" id="origin-checks" aria-label="What the check of the server found"><tbody>
      ${origin.checks.map(({ status, text }) => html`<tr><td><${Status} value=${status} /></td><td class="text-wrap">${text}</td></tr>`)}
    </tbody></table>
    <footer><button type="button" class="btn btn-primary" onClick=${closeDialog}>Done</button></footer>
  <//>`;

/** Returns a function that sends an origin, and a switch that appears if its server's key is refused. */
function useHostKeyTrust() {
  const [offer, setOffer] = useState();
  async function send(method, path, body, values) {
    const trusted = values.trust_host_key && { credentials: { ...body.credentials, host_keys: offer.host_keys } };
    try {
      return await request(method, path, { ...body, ...trusted });
    } catch (error) {
      if (error.details?.host_key_fingerprint) setOffer(error.details);
      throw error;
    }
  }
  // The key turns the switch off when another host key is offered.
  return [send, offer && html`
    <div class="full" key=${offer.host_keys} ref=${reveal}>
      <${Field} type="checkbox" name="trust_host_key" label=${html`Trust the host key <code>${offer.host_key_fingerprint}</code>`}
        help="First compare it with the fingerprint that the server's operator publishes. The holder of this key receives the password and the data." />
    </div>`];
}

export function AddOriginDialog() {
  const [send, trustSwitch] = useHostKeyTrust();
  const [kind, setKind] = useState('local');
  const [role, setRole] = useState('shards');
  const cluster = useResource('/api/v1/nodes', [], 0);
  const classes = useStorageClasses();
  const fields = CONNECTION_FIELDS[kind];
  async function add(values) {
    if (!cluster.data) throw cluster.error ?? new Error('The list of nodes is still loading. Try again.');
    const settings = changedSettings([...fields, ...generalFields(role)], values);
    const added = await send('POST', '/api/v1/origins', { id: values.id, kind, role, node: values.node, storage_class: values.storage_class, ...settings,
      encrypt_at_rest: values.encrypt_at_rest === (kind === 'local') ? values.encrypt_at_rest : undefined }, values);
    showDialog(html`<${ChecksDialog} origin=${added} />`);
  }
  return html`
    <${FormDialog} title="Add an origin" submitLabel="Test and add" onSubmit=${add}>
      <${Field} name="id" label="Name" required half placeholder="disk9" help="Lower-case letters, digits and hyphens." />
      <${Field} name="kind" label="Kind" options=${Object.entries(KINDS)} half onChange=${(event) => setKind(event.target.value)} />
      <${Field} name="role" label="Use" options=${ROLES} onChange=${(event) => setRole(event.target.value)} />
      ${cluster.data?.clustered && html`
        <${Field} name="node" label="Node" value=${cluster.data.self}
          options=${cluster.data.nodes.filter(({ state }) => state !== 'down').map(({ name }) => name)}
          help=${kind === 'local' ? 'The machine that has this directory.' : 'The node that connects to it first.'} />`}
      ${role === 'shards' && classes.length > 1 && html`
        <${Field} key="class" name="storage_class" label="Storage class" options=${classes.map(({ name }) => name)}
          value=${classes.find((each) => each.default).name} help="It takes only the data of this class." />`}
      <${SettingFields} key=${kind} fields=${fields} />
      ${role === 'shards' ? html`
        <${Field} key=${`encrypt-${kind}`} type="checkbox" name="encrypt_at_rest" label="Encrypt everything on it" value=${kind !== 'local'}
          help="Existing data will move to this origin too. Unless it is encrypted, anyone with access to it can read names, metadata and objects." />`
        : html`<p class="full detail">Its files stay plain files, which anyone with access to it can read.</p>`}
      <details class="full more-settings">
        <summary>${role === 'files' ? 'Failure domain and priority' : 'Failure domain, limits and budget'}</summary>
        <div class="fields"><${SettingFields} fields=${generalFields(role)} /></div>
      </details>
      ${kind === 'sftp' && trustSwitch}
    <//>`;
}

/** @param origin as loaded when the dialog was opened */
export function EditOriginDialog({ origin }) {
  const fields = CONNECTION_FIELDS[origin.kind];
  const [send, trustSwitch] = useHostKeyTrust();
  function save(values) {
    const switches = SWITCHES.filter(([name]) => values[name] !== origin[name]).map(([name]) => [name, values[name]]);
    const body = { ...changedSettings([...fields, ...generalFields(origin.role)], values, origin), ...Object.fromEntries(switches) };
    // Empty credentials test the connection, which shows a changed host key.
    if (!Object.keys(body).length && origin.kind === 'sftp' && origin.health !== 'healthy') body.credentials = {};
    return Object.keys(body).length && send('PATCH', url`/api/v1/origins/${origin.id}`, body, values);
  }
  return html`
    <${FormDialog} title="Edit ${origin.id}" submitLabel="Save" done="Origin saved" onSubmit=${save}>
      <${SettingFields} fields=${generalFields(origin.role)} origin=${origin} />
      ${SWITCHES.map(([name, label]) => html`<${Field} type="checkbox" name=${name} label=${label} value=${origin[name]} />`)}
      <details class="full more-settings">
        <summary>Location and credentials</summary>
        <div class="fields">
          <p class="full detail">A change is tested first and must lead to the same data. For another server, enter the credentials again.</p>
          <${SettingFields} fields=${fields} origin=${origin} />
        </div>
      </details>
      ${origin.source === 'file' && html`<p class="full detail">Once saved here, this origin no longer follows the configuration file.</p>`}
      ${trustSwitch}
    <//>`;
}
