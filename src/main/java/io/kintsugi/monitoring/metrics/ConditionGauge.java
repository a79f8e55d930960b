package io.kintsugi.monitoring.metrics;

import java.util.Locale;

/// The gauges behind the built-in alert rules, and the metrics of [BucketSeries].
enum ConditionGauge {
  ORIGIN_UP("1 if the origin responds and its marker is valid"),
  ORIGIN_STALLED("1 while writes to the origin make no progress"),
  ORIGIN_RETENTION_CONFLICT("1 if the server may keep deleted files or expire live ones"),
  ORIGIN_BUDGET_EXHAUSTED("1 if scans and repairs have used up the origin's monthly budget"),
  ORIGIN_DEGRADED("1 if the origin responds but is not healthy"),
  ORIGIN_READ_ONLY("1 if the storage of the shard origin refuses writes"),
  ORIGIN_SAFE_MODE("1 while the origin is in safe mode"),
  ORIGIN_DISABLED("1 if an operator has disabled the origin"),
  ORIGIN_FREE_INODES("Files that can still be created on the origin"),
  ORIGIN_USED_RATIO("Used fraction of the origin's capacity"),
  ORIGIN_DEVICE_FAILING("1 if SMART data, kernel errors or bad sectors indicate a failing disk"),
  POOL_USABLE_BYTES("Data that still fits in the layout"),
  POOL_CAPACITY_BYTES("Data that would fit in the layout if the origins were empty"),
  POOL_USED_RATIO("Fraction of the layout's capacity that is no longer usable"),
  STORAGE_CLASS_USABLE_BYTES("Data that still fits on the origins of the storage class"),
  STORAGE_CLASS_CAPACITY_BYTES("Data that would fit in the storage class if it were empty"),
  STORAGE_CLASS_STORED_BYTES("Size of the objects in the storage class"),
  STORAGE_CLASS_SURVIVES_LOSSES("Losses that the weakest object in the storage class survives"),
  STORAGE_CLASS_WAITING_OBJECTS("Objects that have yet to move into the storage class"),
  STORAGE_CLASS_WAITING_BYTES("Size of the objects that have yet to move into the storage class"),
  STORAGE_CLASS_MOVES_BLOCKED("1 if the storage class cannot take the objects that wait for it"),
  BUCKETS_UNDERPROTECTED("Buckets without a fixed layout that the pool could protect better"),
  BUCKET_QUOTA_USED_RATIO(
      "Used fraction of the bucket's byte or object quota, whichever is higher"),
  BUCKET_QUOTA_BYTES("Byte quota of the bucket"),
  BUCKET_QUOTA_OBJECTS("Object quota of the bucket"),
  BUCKET_USED_BYTES("Size of the versions and uploaded parts in the bucket"),
  BUCKET_USED_OBJECTS("Object versions, delete markers and unfinished uploads in the bucket"),
  BUCKET_REQUESTS_TOTAL("Requests for the bucket that have ended"),
  BUCKET_CLIENT_ERRORS_TOTAL("Requests for the bucket that ended with status 4xx"),
  BUCKET_SERVER_ERRORS_TOTAL("Requests for the bucket that ended with status 5xx"),
  BUCKET_RECEIVED_BYTES_TOTAL("Bytes of request bodies for the bucket"),
  BUCKET_SENT_BYTES_TOTAL("Bytes of response bodies from the bucket"),
  ABANDONED_UPLOAD_BYTES("Size of the multipart uploads that have received no part for a week"),
  ALERT_INPUT_UP("1 if the latest attempt to read this input of the alert rules succeeded"),
  SERVICE_UP("1 if the service is deployed and has not failed"),
  CLUSTER_SURVIVES_MACHINE_LOSS(
      "1 if the cluster survives the loss of any one machine, 0 if not, -1 if unknown"),
  NODE_UP("1 if the node is alive"),
  NODE_CERTIFICATE_REMAINING_SECONDS("Time until the node's bus certificate expires"),
  HTTPS_CERTIFICATE_REMAINING_SECONDS("Time until the node's HTTPS certificate expires"),
  DATABASE_CERTIFICATE_REMAINING_SECONDS("Time until the node's database certificate expires"),
  NODE_FREE_BYTES("Space left for the node's data directory and embedded database"),
  NODE_CLOCK_SUSPECT("1 if the node's clock has gone back or differs from the database's"),
  DATE_UNCONFIRMED("1 if expiry and locks wait for an operator to confirm the date"),
  CREDENTIALS_EXPIRING("Long-lived tokens or S3 keys that expire within a week"),
  CHANNEL_FAILING("1 if the latest delivery to the notification channel failed"),
  NOTIFICATION_BACKLOG_EVENTS("Bucket events that wait for delivery to the target"),
  NOTIFICATION_BACKLOG_AGE_SECONDS(
      "Time for which the target's oldest undelivered event has waited"),
  NOTIFICATION_DELIVERED_EVENTS("Bucket events that the target has accepted"),
  NOTIFICATION_DROPPED_EVENTS("Bucket events that the target refused or had no room for"),
  NOTIFICATION_DROP_AGE_SECONDS("Time since events for the target were dropped, or since 1970"),
  REPLICATION_LAG_SECONDS("Age of the time up to which the second site is complete"),
  REPLICATION_BACKLOG_CHANGES("Known changes that the second site has not copied"),
  CLUSTER_KEY_COPY_CONFIRMED("1 if an operator has confirmed a copy of the cluster key"),
  HEALING_STOPPED("1 if the system is stopped or automatic healing is disabled"),
  CATALOG_FENCED("1 if the catalog is fenced and serves no objects"),
  DATABASE_REBUILD_AGE_SECONDS("Time since the node replaced its database and rebuilt the catalog"),
  DATABASE_COMMITS_SYNCHRONOUS("1 if the cluster's commits are known to reach a standby's disk"),
  DATABASE_COMMITS_BLOCKED("1 if commits wait for a standby that does not confirm them"),
  DATABASE_STANDBYS("Standbys that are connected to the database's primary"),
  DATABASE_STANDBYS_MISSING("Standbys that are expected but not connected"),
  DATABASE_STANDBY_LAG_BYTES("Log that the slowest standby has not replayed"),
  OBJECTS_DEGRADED("Objects that survive fewer losses than their bucket's layout should"),
  OBJECTS_AWAITING_UPLOAD("Objects with shards that are yet to be uploaded to remote origins"),
  HEAL_STALLED("1 if heal tasks are queued and none has completed for two minutes"),
  JOB_FAILING("1 if the periodic job keeps failing, is stalled or does not respond"),
  JOB_CONSECUTIVE_FAILURES("Failed runs of the periodic job since it last succeeded"),
  JOB_LAST_SUCCESS_TIMESTAMP_SECONDS("Time at which the periodic job last succeeded"),
  LDAP_FAILING("1 if the node keeps failing to check people against the LDAP directory"),
  TASK_FAILURE_AGE_SECONDS("Time since a scan or heal last failed, or since 1970 if none has"),
  VERIFICATION_AGE_RATIO("Highest verification age of any bucket, relative to its maximum"),
  VERIFICATION_BANDWIDTH_RATIO("Scan bandwidth that the maximum ages need, relative to the limit"),
  VERIFICATION_AGE_SECONDS(
      "Time since the least recently verified data was read in full or written");

  private final String help;

  ConditionGauge(String help) {
    this.help = help;
  }

  String help() {
    return help;
  }

  String metricName() {
    return name().toLowerCase(Locale.ROOT);
  }
}
