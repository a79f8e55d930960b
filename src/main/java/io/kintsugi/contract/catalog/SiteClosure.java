package io.kintsugi.contract.catalog;

/// Whom site replication keeps out of a bucket, whatever their rights say.
public enum SiteClosure {
  /// The other site's key, because the bucket is this site's own.
  EXCLUDED,

  /// Everyone but this site's own users, and the bucket's policy and ACLs allow nothing. The
  /// primary's bucket is gone, is another one, or has settings that cannot be applied here.
  CLOSED
}
