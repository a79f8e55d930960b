import { html, useRef, useState } from './lib.js';
import { toError } from './api.js';
import { notifyChange } from './events.js';
import { sessionHeaders } from './session-keys.js';
import { Icon, Progress, toast } from './components.js';

/** Uses XMLHttpRequest because fetch reports no upload progress. */
function putFile(path, file, overwrite, onProgress) {
  return new Promise((resolve, reject) => {
    const xhr = new XMLHttpRequest();
    xhr.open('PUT', path);
    xhr.responseType = 'json';
    Object.entries(sessionHeaders()).forEach(([name, value]) => xhr.setRequestHeader(name, value));
    xhr.setRequestHeader('Content-Type', file.type || 'application/octet-stream');
    if (!overwrite) xhr.setRequestHeader('If-None-Match', '*');
    xhr.upload.onprogress = (event) => onProgress(event.loaded / event.total);
    xhr.onload = () => (xhr.status < 300 ? resolve() : reject(toError(xhr.status, xhr.response)));
    xhr.onerror = () => reject(new Error('The connection was closed.'));
    xhr.send(file);
  });
}

function useUpload(bucket, prefix) {
  const [progress, setProgress] = useState();
  async function upload(files, overwrite) {
    for (const file of files) {
      const report = (fraction) => setProgress({ name: file.name, fraction });
      report(0);
      try {
        await putFile(bucket.content(prefix + file.name), file, overwrite, report);
        toast(`Uploaded ${file.name}`);
      } catch (error) {
        const reason = error.status === 412 ? 'It already exists; turn on "Overwrite" to replace it.' : error.message;
        toast(`Could not upload ${file.name}. ${reason}`, 'danger');
      }
      notifyChange();
    }
    setProgress(undefined);
  }
  return [progress, upload];
}

/** The controls that upload into a folder. `bucket` has `name` and `isTree`. */
export function UploadControls({ bucket, prefix }) {
  const [progress, upload] = useUpload(bucket, prefix);
  const picker = useRef();
  const overwrite = useRef();
  function onPick({ target }) {
    upload([...target.files], overwrite.current.checked);
    target.value = '';
  }
  return html`
    ${progress && html`<div>Uploading ${progress.name}<${Progress} fraction=${progress.fraction} label="Upload progress" /></div>`}
    <label class="form-check form-switch mb-0 me-2"><input class="form-check-input" type="checkbox" role="switch" ref=${overwrite} /> Overwrite</label>
    <input id="upload" type="file" multiple hidden ref=${picker} onChange=${onPick} />
    <button class="btn btn-primary" disabled=${!!progress} onClick=${() => picker.current.click()}><${Icon} name="upload" /> Upload</button>`;
}
