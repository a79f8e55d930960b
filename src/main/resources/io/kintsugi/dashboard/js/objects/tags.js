// The tags of an object version.
import { html, useState } from '../lib.js';
import { request, url } from '../api.js';
import { Card, DialogButton, Facts, FormDialog, Icon } from '../components.js';
import { parameters } from './location.js';

const MAX_TAGS = 10;

function TagsDialog({ bucket, object, version }) {
  const initial = Object.entries(object.tags).map(([key, value], id) => ({ id, key, value }));
  const [rows, setRows] = useState(initial.length ? initial : [{ id: 0 }]);
  const add = () => setRows([...rows, { id: Math.max(-1, ...rows.map((row) => row.id)) + 1 }]);
  function save(values) {
    const pairs = rows.map(({ id }) => [values[`key${id}`] ?? '', values[`value${id}`] ?? '']).filter(([key, value]) => key || value);
    const tags = Object.fromEntries(pairs);
    if (Object.keys(tags).length < pairs.length) throw new Error('Each tag needs a name of its own.');
    return request('PUT', url`/api/v1/buckets/${bucket.name}/object/tags?key=${object.key}` + parameters({ version_id: version }), { tags });
  }
  return html`
    <${FormDialog} title="Edit tags" submitLabel="Save" done="Tags saved" onSubmit=${save}>
      ${rows.map((row, index) => html`
        <div class="full tag-row" key=${row.id}>
          <input class="form-control" name="key${row.id}" defaultValue=${row.key ?? ''} maxlength="128" autocomplete="off"
            placeholder="Name" aria-label="Name of tag ${index + 1}" />
          <input class="form-control" name="value${row.id}" defaultValue=${row.value ?? ''} maxlength="256" autocomplete="off"
            placeholder="Value" aria-label="Value of tag ${index + 1}" />
          <button type="button" class="btn btn-default" aria-label="Remove tag ${index + 1}"
            onClick=${() => setRows(rows.filter((other) => other !== row))}><${Icon} name="x-lg" /></button>
        </div>`)}
      ${rows.length < MAX_TAGS && html`<div class="full"><button type="button" class="btn btn-sm btn-default" onClick=${add}>Add a tag</button></div>`}
      <p class="full detail">Up to ${MAX_TAGS} tags. Lifecycle rules and policies can depend on them.</p>
    <//>`;
}

export function TagsCard({ bucket, rights, object, version }) {
  const tags = Object.entries(object.tags);
  const edit = rights.may(version ? 'PutObjectVersionTagging' : 'PutObjectTagging') && html`
    <${DialogButton} dialog=${html`<${TagsDialog} bucket=${bucket} object=${object} version=${version} />`}>Edit tags<//>`;
  return html`
    <${Card} title="Tags" id="tags" actions=${edit}>
      ${tags.length ? html`<${Facts} items=${tags} />` : html`<div class="card-body detail">No tags.</div>`}
    <//>`;
}
