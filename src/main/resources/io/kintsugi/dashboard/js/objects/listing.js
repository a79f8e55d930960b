// The paged listings of buckets, trees and versions, in one shape.
import { request, url } from '../api.js';
import { parameters } from './location.js';

const WALK_PAGE_SIZE = 1000;

/** @param options the query parameters, and `versions` to list those instead of the current objects */
export function listingPath({ name, isTree }, { versions, limit, ...options }) {
  const query = url`?limit=${limit}` + parameters(options);
  if (isTree) return url`/api/v1/trees/${name}/files` + query;
  return versions ? url`/api/v1/buckets/${name}/versions` + query : url`/api/v1/buckets/${name}/objects` + query;
}

export const entriesOf = (page) => page.objects ?? page.files ?? page.versions;

/** Yields the pages of a listing, of which only one is in memory at a time. */
export async function* walk(bucket, options) {
  let page = {};
  do {
    const position = { after: page.next, after_version: page.next_version };
    page = await request('GET', listingPath(bucket, { limit: WALK_PAGE_SIZE, ...options, ...position }));
    yield page;
  } while (page.next != null);
}

/** Yields the versions of one key, newest first, in arrays. They come before those of the longer keys that start with it. */
export async function* walkVersionsOf(bucket, key) {
  for await (const page of walk(bucket, { versions: true, prefix: key, delimiter: '/' })) {
    yield page.versions.filter((version) => version.key === key);
    if (page.next !== key) return;
  }
}

/** Returns the cursor with which a listing starts at this key instead of after it. */
export function cursorBefore(key) {
  const characters = [...key];
  const last = characters.pop().codePointAt(0);
  const previous = last === 0xe000 ? 0xd7ff : last - 1;
  return characters.join('') + (previous > 0 ? String.fromCodePoint(previous, 0x10ffff) : '');
}
