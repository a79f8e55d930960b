import { html } from '../lib.js';
import { ObjectDetails } from '../objects/details.js';
import { Folder } from '../objects/folder.js';
import { History } from '../objects/history.js';
import { locate } from '../objects/location.js';
import { Usage } from '../objects/usage.js';

export function ObjectBrowser({ query }) {
  const bucket = locate(query);
  if (query.has('history')) return html`<${History} key=${bucket.link({ deleted_id: query.get('deleted_id') })} bucket=${bucket} query=${query} />`;
  if (query.has('usage') && !bucket.isTree) {
    const prefix = query.get('prefix') ?? '';
    return html`<${Usage} key=${bucket.link({ prefix })} bucket=${bucket} prefix=${prefix} />`;
  }
  const key = query.get('key');
  return key
    ? html`<${ObjectDetails} key=${bucket.link({ key })} bucket=${bucket} objectKey=${key} version=${query.get('version')} />`
    : html`<${Folder} key=${bucket.link({ prefix: query.get('prefix') })} bucket=${bucket} query=${query} />`;
}
