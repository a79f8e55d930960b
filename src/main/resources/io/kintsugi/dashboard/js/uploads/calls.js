// The REST calls of uploads, as pairs of method and path.
import { url } from '../api.js';

const bucketCalls = (name) => ({
  read: (key) => ['GET', url`/api/v1/buckets/${name}/content?key=${key}`],
  write: (key) => ['PUT', url`/api/v1/buckets/${name}/content?key=${key}`],
  list: (prefix, limit) => ['GET', url`/api/v1/buckets/${name}/uploads?prefix=${prefix}&limit=${limit}`],
  create: (key) => ['POST', url`/api/v1/buckets/${name}/uploads?key=${key}`],
  get: (key, id) => ['GET', url`/api/v1/buckets/${name}/uploads/${id}?key=${key}`],
  writePart: (key, id, number) => ['PUT', url`/api/v1/buckets/${name}/uploads/${id}/parts/${number}?key=${key}`],
  complete: (key, id) => ['POST', url`/api/v1/buckets/${name}/uploads/${id}/complete?key=${key}`],
  abort: (key, id) => ['DELETE', url`/api/v1/buckets/${name}/uploads/${id}?key=${key}`],
});

const treeCalls = (name) => ({
  read: (key) => ['GET', url`/api/v1/trees/${name}/content?key=${key}`],
  write: (key) => ['PUT', url`/api/v1/trees/${name}/content?key=${key}`],
  list: (prefix, limit) => ['GET', url`/api/v1/trees/${name}/uploads?prefix=${prefix}&limit=${limit}`],
  create: (key) => ['POST', url`/api/v1/trees/${name}/uploads?key=${key}`],
  get: (key, id) => ['GET', url`/api/v1/trees/${name}/uploads/${id}?key=${key}`],
  writePart: (key, id, number) => ['PUT', url`/api/v1/trees/${name}/uploads/${id}/parts/${number}?key=${key}`],
  complete: (key, id) => ['POST', url`/api/v1/trees/${name}/uploads/${id}/complete?key=${key}`],
  abort: (key, id) => ['DELETE', url`/api/v1/trees/${name}/uploads/${id}?key=${key}`],
});

export const callsOf = ({ name, isTree }) => (isTree ? treeCalls : bucketCalls)(name);
