// Stores one file, in one request or in parts. The ETag that the file must get is computed here. It
// verifies what arrives, and shows after a lost response whether the write has taken effect.
import { sessionHeaders } from '../session-keys.js';
import { callsOf } from './calls.js';
import { md5, multipartEtag } from './md5.js';
import { MAX_REQUESTS, STALL_MILLIS, isTransient, retrying, send } from './transport.js';
import { nodeUrl } from '../base.js';

const MIB = 2 ** 20;
const MIN_PART_BYTES = 8 * MIB;
const MAX_PARTS = 10_000;

/** A tree copies the whole file before it responds to the completion; this is the slowest copy that is awaited. */
const MIN_COPY_BYTES_PER_MILLI = 1_000;

/** The key has other content, and the user has not chosen to replace it. */
export class KeyExistsError extends Error {}

export class UnreadableFileError extends Error {
  message = 'The file was changed or removed, or cannot be read. Add it again.';
}

const transient = (message) => Object.assign(new Error(message), { transient: true });

/** Browsers refuse to read a file that has changed since it was chosen. One that has vanished can pass for empty until it is opened. */
async function digestOf(blob) {
  try {
    if (blob.size === 0) await blob.arrayBuffer();
    return await md5(blob);
  } catch {
    throw new UnreadableFileError();
  }
}

export class Transfer {
  /** The bytes that the node has received, or is receiving. */
  sentBytes = 0;

  /** Why the transfer is waiting, if it is. */
  waitReason;

  /** True while the node has everything and is storing it, when it is too late to cancel. */
  finishing = false;

  /** The id of the multipart upload, while there is one. */
  uploadId;

  #partDigests = [];
  #outcomeUnknown = false;
  #signal;
  #mayReplace;

  constructor(bucket, key, file) {
    Object.assign(this, { bucket, key, file, calls: callsOf(bucket) });
  }

  /**
   * Stores the file. After a failure, another call continues with the parts that are missing.
   *
   * @param mayReplace returns whether other content under the key may be replaced
   */
  async run(signal, mayReplace) {
    this.#signal = signal;
    this.#mayReplace = mayReplace;
    try {
      await (this.file.size > MIN_PART_BYTES ? this.#writeInParts() : this.#writeWhole());
    } finally {
      this.waitReason = undefined;
    }
  }

  /** Deletes the parts. If that fails, the node deletes them after a day. */
  discardParts() {
    const id = this.#forgetParts();
    if (id) retrying(() => send(this.calls.abort(this.key, id))).catch(() => {});
  }

  /** Like `discardParts`, with one request that outlives the page. */
  discardPartsOnExit() {
    const id = this.#forgetParts();
    if (!id) return;
    const [method, path] = this.calls.abort(this.key, id);
    fetch(nodeUrl(path), { method, headers: sessionHeaders(), keepalive: true }).catch(() => {});
  }

  #forgetParts() {
    const id = this.uploadId;
    this.uploadId = undefined;
    this.#partDigests = [];
    this.sentBytes = 0;
    return id;
  }

  #retrying(step) {
    return retrying(step, { signal: this.#signal, onWait: (reason) => (this.waitReason = reason) });
  }

  get #contentType() {
    return this.file.type || 'application/octet-stream';
  }

  async #writeWhole() {
    const digest = await digestOf(this.file);
    const headers = { 'Content-Type': this.#contentType };
    await this.#commit(digest, (condition) =>
      this.#sendBlob(this.calls.write(this.key), this.file, digest, { ...headers, ...condition }));
  }

  async #writeInParts() {
    if (!this.uploadId) {
      if (!this.#mayReplace() && !this.#outcomeUnknown && (await this.#retrying(() => this.#storedEtag()))) throw new KeyExistsError();
      const json = { content_type: this.#contentType };
      this.uploadId = (await this.#retrying(() => send(this.calls.create(this.key), { json }))).data.id;
    }
    try {
      await this.#sendMissingParts();
      await this.#commit(await multipartEtag(this.#partDigests), (condition) => this.#complete(condition));
      this.uploadId = undefined;
    } catch (error) {
      if (error.status !== 404) throw error;
      this.#forgetParts();
      throw new Error(`${error.message}. A retry starts from the beginning.`, { cause: error });
    }
  }

  async #sendMissingParts() {
    const partBytes = Math.max(MIN_PART_BYTES, Math.ceil(this.file.size / MAX_PARTS / MIB) * MIB);
    const indexes = [...Array(Math.ceil(this.file.size / partBytes)).keys()];
    const missing = indexes.filter((index) => !this.#partDigests[index]);
    let failure;
    const work = async () => {
      while (missing.length && !failure) {
        const index = missing.shift();
        await this.#sendPart(index, this.file.slice(index * partBytes, (index + 1) * partBytes)).catch((error) => (failure ??= error));
      }
    };
    await Promise.all(Array.from({ length: MAX_REQUESTS }, work));
    if (failure) throw failure;
  }

  async #sendPart(index, blob) {
    const digest = await digestOf(blob);
    await this.#retrying(() => this.#sendBlob(this.calls.writePart(this.key, this.uploadId, index + 1), blob, digest));
    this.#partDigests[index] = digest;
  }

  async #sendBlob(call, blob, digest, headers) {
    let countedBytes = 0;
    const onProgress = (bytes) => {
      this.sentBytes += bytes - countedBytes;
      countedBytes = bytes;
      this.finishing = bytes === this.file.size;
    };
    try {
      const { data } = await send(call, { body: blob, headers, signal: this.#signal, onProgress });
      // A folder of a tree has no content to compare.
      if (blob.size > 0 && data.etag !== digest) throw new Error('The node received other content than was sent.');
      onProgress(blob.size);
    } catch (error) {
      onProgress(0);
      // A file that cannot be read looks like a lost connection.
      if (isTransient(error)) await digestOf(blob.size ? blob.slice(0, 1) : blob);
      throw error;
    } finally {
      this.finishing = false;
    }
  }

  async #complete(headers) {
    const json = { etags: this.#partDigests, size: this.file.size };
    const stallMillis = STALL_MILLIS + (this.bucket.isTree ? this.file.size / MIN_COPY_BYTES_PER_MILLI : 0);
    this.finishing = true;
    try {
      await send(this.calls.complete(this.key, this.uploadId), { json, headers, stallMillis });
    } finally {
      this.finishing = false;
    }
  }

  /** Returns null if the key does not exist, and undefined if the user may not read it. */
  async #storedEtag() {
    const [, path] = this.calls.read(this.key);
    try {
      return (await send(['HEAD', path], { signal: this.#signal })).etag;
    } catch (error) {
      if (isTransient(error) || error.status === 401) throw error;
      return error.status === 404 ? null : undefined;
    }
  }

  /**
   * Makes the write that creates the object take effect once. It is conditional even if it replaces
   * the key, so that an attempt that is still under way cannot add a second version.
   */
  #commit(etag, write) {
    return this.#retrying(async () => {
      const replacing = this.#mayReplace();
      const stored = replacing || this.#outcomeUnknown ? await this.#storedEtag() : null;
      if (this.#outcomeUnknown && stored === etag) return this.#acceptStored();
      try {
        await write(!replacing || stored === null ? { 'If-None-Match': '*' } : stored && { 'If-Match': stored });
      } catch (error) {
        await this.#explainFailedWrite(error, etag);
      }
    });
  }

  /** Returns if the object is stored nevertheless. That needs no earlier failure, since browsers repeat requests silently. */
  async #explainFailedWrite(error, etag) {
    if (isTransient(error)) this.#outcomeUnknown = true;
    // A tree refuses a key until it has resolved the interrupted write.
    if (error.status === 409 && this.#outcomeUnknown) throw transient(error.message);
    if (error.status !== 412 && error.status !== 404) throw error;
    if (error.status === 412 && this.key.endsWith('/')) return;
    if ((await this.#storedEtag()) === etag) return this.#acceptStored();
    if (error.status === 404) throw error;
    throw this.#mayReplace() ? transient('The stored file has changed meanwhile.') : new KeyExistsError();
  }

  /** The content may have come from another upload, which leaves these parts unused. */
  #acceptStored() {
    this.discardParts();
  }
}
