import { can, useResource } from './api.js';

/**
 * Tells an administrator whether a bucket is read-only because this site is demoted. It need not exist.
 *
 * @param name if omitted, whether that holds for every new bucket
 */
export function useDemoted(name) {
  const site = useResource(can('admin') ? '/api/v1/replication' : null).data;
  return site?.role === 'demoted' && (!site.buckets.length || site.buckets.includes(name)) && !site.excluded_buckets.includes(name);
}
