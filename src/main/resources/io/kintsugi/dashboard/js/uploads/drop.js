// Drag and drop of files and folders.
import { html, useEffect, useState } from '../lib.js';
import { Icon } from '../components.js';

const readFile = (entry) => new Promise((resolve) => entry.file(resolve, () => resolve(null)));

/**
 * Adds the files under a folder, and its empty folders, as `enqueue` takes them. It opens one batch
 * of entries at a time, because the results of thousands at once would freeze the page.
 */
async function addFolder(found, folder, path) {
  const reader = folder.createReader();
  for (let empty = true; ; empty = false) {
    const batch = await new Promise((resolve) => reader.readEntries(resolve, () => resolve(null)));
    if (!batch) return found.push({ path, file: null });
    if (!batch.length) return empty && found.push({ path, file: new Blob() });
    const files = batch.filter((entry) => entry.isFile);
    await Promise.all(files.map(async (entry) => found.push({ path: path + entry.name, file: await readFile(entry) })));
    for (const entry of batch) if (entry.isDirectory) await addFolder(found, entry, `${path}${entry.name}/`);
  }
}

/** The items can be read only during the event. A file that is not on a disk, such as an attachment, has no entry. */
async function findDropped({ items }) {
  const dropped = [...items].filter((item) => item.kind === 'file').map((item) => [item.webkitGetAsEntry(), item.getAsFile()]);
  const found = [];
  for (const [entry, file] of dropped) {
    if (entry?.isDirectory) await addFolder(found, entry, `${entry.name}/`);
    else found.push({ path: file?.name ?? 'Unknown file', file });
  }
  return found;
}

/**
 * Makes the whole window accept files.
 *
 * @param onDrop receives a promise of the files
 */
export function DropZone({ destination, onDrop }) {
  const [depth, setDepth] = useState(0);
  useEffect(() => {
    const handlers = {
      dragenter: () => setDepth((old) => old + 1),
      dragleave: () => setDepth((old) => Math.max(0, old - 1)),
      dragover: ({ dataTransfer }) => (dataTransfer.dropEffect = 'copy'),
      drop({ dataTransfer }) {
        setDepth(0);
        onDrop(findDropped(dataTransfer));
      },
    };
    function handle(event) {
      if (!event.dataTransfer.types.includes('Files') || document.querySelector('dialog[open]')) return;
      event.preventDefault();
      handlers[event.type](event);
    }
    Object.keys(handlers).forEach((type) => addEventListener(type, handle));
    return () => Object.keys(handlers).forEach((type) => removeEventListener(type, handle));
  }, [destination]);
  return depth > 0 && html`<div class="drop-zone"><div><${Icon} name="cloud-arrow-up" />Drop to upload to <strong>${destination}</strong></div></div>`;
}
