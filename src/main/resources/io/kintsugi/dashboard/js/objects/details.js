// The page of one object, version or tree file.
import { html } from '../lib.js';
import { can, url, useResource } from '../api.js';
import { Card, Empty, Facts, Loaded, PageHeader } from '../components.js';
import * as format from '../format.js';
import { DeleteButton } from './deletion.js';
import { Breadcrumbs, DownloadLink, fileNameOf, folderOf, parameters, useRights, visibleName } from './location.js';
import { LockCard } from './locks.js';
import { MoveButton, mayMove } from './move.js';
import { PreviewCard } from './preview.js';
import { ReplicasCard, ShardMapCard } from './shards.js';
import { ShareButton } from './share.js';
import { TagsCard } from './tags.js';
import { RestoreButton, UndeleteButton, VersionsCard, mayRestore } from './versions.js';

const ENCRYPTIONS = { 'SSE-S3': 'With the cluster key (SSE-S3)', 'SSE-C': 'With the client’s own key (SSE-C)' };

const hasHistory = (rights) => !!rights.versioning && rights.may('ListBucketVersions');

function detailsPath({ name, isTree }, key, version) {
  return isTree
    ? url`/api/v1/trees/${name}/file?key=${key}`
    : url`/api/v1/buckets/${name}/object?key=${key}` + parameters({ version_id: version });
}

function FactsCard({ bucket, object }) {
  const metadata = Object.entries(object.metadata ?? {});
  const items = [
    ['Key', visibleName(object.key)],
    ['Size', `${format.bytes(object.size)} (${format.plural(object.size, 'byte')})`],
    ['Modified', new Date(object.modified).toLocaleString()],
    !bucket.isTree && ['Content type', object.content_type],
    !bucket.isTree && ['Encryption', ENCRYPTIONS[object.encryption] ?? 'None'],
    object.storage_class && ['Storage class', object.storage_class],
    ['ETag', html`<code>${object.etag}</code>`],
    object.version_id && ['Version', html`<code>${object.version_id}</code>`],
  ];
  return html`
    <${Card} title="Details" id="details"><${Facts} items=${items.filter(Boolean)} /><//>
    ${metadata.length > 0 && html`<${Card} title="Metadata" id="metadata"><${Facts} items=${metadata} /><//>`}`;
}

function Actions({ bucket, rights, objectKey: key, version, object }) {
  const target = { bucket, objectKey: key, version };
  const go = (place) => () => (location.hash = bucket.link(place));
  const readable = object && object.encryption !== 'SSE-C';
  return html`
    ${!version && rights.may('DeleteObject') && html`
      <${DeleteButton} bucket=${bucket} objectKey=${key} rights=${rights} style="btn-default" onDone=${go({ prefix: folderOf(key) })} />`}
    ${!version && readable && !key.endsWith('/') && mayMove(bucket, rights) && html`
      <${MoveButton} bucket=${bucket} rights=${rights} source=${key} style="btn-default" onDone=${({ target }) => go({ key: target })()}>Rename<//>`}
    ${version && readable && mayRestore(rights) && html`<${RestoreButton} ...${target} style="btn-default" onDone=${go({ key })} />`}
    ${readable && html`<${ShareButton} ...${target} style="btn-default" /><${DownloadLink} ...${target} primary />`}`;
}

function Missing({ bucket, rights, objectKey: key, version, error }) {
  if (version || !error.details?.marker) {
    return html`
      <${Empty} icon="file-earmark-x" title="This ${version ? 'version' : 'object'} does not exist">
        <a href=${bucket.link({ prefix: folderOf(key) })}>Go to its folder</a>
      <//>`;
  }
  return html`
    <${Empty} icon="trash" title="This object has been deleted">
      ${hasHistory(rights) && mayRestore(rights) && html`<${UndeleteButton} bucket=${bucket} objectKey=${key} style="btn-primary mt-2" />`}
    <//>`;
}

function ObjectPage({ bucket, rights, objectKey: key, version, title }) {
  const readable = rights.may(version ? 'GetObjectVersion' : 'GetObject');
  const details = useResource(readable ? detailsPath(bucket, key, version) : null);
  const missing = details.error?.status === 404;
  const object = missing ? null : details.data;
  const target = { bucket, rights, objectKey: key, version };
  const shown = { bucket, rights, object, version };
  function renderContent() {
    if (!readable) return html`<${Card}><${Empty} icon="lock" title="You may not read this object" /><//>`;
    if (missing) return html`<${Card}><${Missing} ...${target} error=${details.error} /><//>`;
    return object ? html`<${PreviewCard} ...${shown} />` : html`<${Card}><${Loaded} resource=${details} /><//>`;
  }
  return html`
    <${PageHeader} title=${title}>
      ${(rights.soft_delete_seconds > 0 || rights.retains_versions) && can('admin') && html`<a class="btn btn-default" href=${bucket.link({ history: true, key })}>Deleted versions</a>`}
      ${!missing && html`<${Actions} ...${target} object=${object} />`}
    <//>
    ${object && details.error && html`<div class="outdated">Could not refresh. ${details.error.message}</div>`}
    ${version && object && html`
      <div class="alert alert-info">
        This is the version of ${new Date(object.modified).toLocaleString()}. <a class="alert-link" href=${bucket.link({ key })}>Show the current one</a>
      </div>`}
    <div class="columns object-page ${object ? '' : 'single'}">
      <div>
        ${renderContent()}
        ${hasHistory(rights) && html`<${VersionsCard} bucket=${bucket} rights=${rights} objectKey=${key} shown=${version} />`}
      </div>
      ${object && html`
        <div>
          <${FactsCard} ...${shown} />
          ${object.tags && html`<${TagsCard} ...${shown} />`}
          ${rights.object_lock && html`<${LockCard} ...${shown} />`}
        </div>`}
    </div>
    ${object && can('monitoring:read') && (bucket.isTree
      ? html`<${ReplicasCard} file=${object} />`
      : html`<${ShardMapCard} key=${object.etag + object.modified} ...${target} />`)}`;
}

export function ObjectDetails({ bucket, objectKey: key, version }) {
  const rights = useRights(bucket, { key });
  const title = visibleName(fileNameOf(key) || key);
  return html`
    <${Breadcrumbs} bucket=${bucket} path=${key} />
    ${rights.data
      ? html`<${ObjectPage} key=${version} bucket=${bucket} rights=${rights.data} objectKey=${key} version=${version} title=${title} />`
      : html`<${PageHeader} title=${title} /><${Card}><${Loaded} resource=${rights} /><//>`}`;
}
