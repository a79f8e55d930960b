package io.kintsugi.metadata.backup;

import static java.util.Objects.requireNonNullElse;

import io.kintsugi.common.authorization.BucketAcl;
import io.kintsugi.common.authorization.ObjectOwnership;
import io.kintsugi.common.authorization.PublicAccessBlock;
import io.kintsugi.common.journal.StoredPolicyCodec;
import io.kintsugi.common.units.DurationFormat;
import io.kintsugi.contract.access.Principal;
import io.kintsugi.contract.catalog.BucketDocumentKind;
import io.kintsugi.contract.catalog.CatalogAttributeContract;
import io.kintsugi.contract.catalog.CatalogAttributeContract.SetBucketDocument;
import io.kintsugi.contract.catalog.CatalogContract;
import io.kintsugi.contract.catalog.CatalogContract.QuotaChange;
import io.kintsugi.contract.catalog.CatalogContract.UpdateBucket;
import io.kintsugi.contract.catalog.LayoutContract;
import io.kintsugi.contract.catalog.LayoutContract.ChangeLayout;
import io.kintsugi.contract.metadata.BackupContract.BackupPage;
import io.kintsugi.contract.metadata.BackupDifference.State;
import io.kintsugi.contract.model.object.ObjectRetention;
import io.kintsugi.contract.model.shard.StorageClass;
import io.kintsugi.core.bus.MessageBus;
import io.kintsugi.metadata.backup.BackupArchive.SchemaDump;
import io.kintsugi.metadata.backup.BackupArchive.TableDump;
import io.kintsugi.metadata.backup.RestorePlan.Finding;
import io.kintsugi.metadata.backup.RestorePlan.Phase;
import io.vertx.core.json.JsonObject;
import java.sql.Connection;
import java.sql.SQLException;
import java.time.Instant;
import java.util.Set;
import java.util.function.Consumer;
import org.jspecify.annotations.Nullable;

/// Backs up the settings of the buckets and trees in a page of [PolicyBackup], other than their
/// policies, and plans their return through the catalog.
///
/// Versioning, soft delete, encryption and Object Lock are never turned off.
final class BucketSettingsBackup {
  private static final String TABLE = "bucket";

  private static final int FETCH_ROWS = 100;
  private static final String ENABLED = "Enabled";

  /// The settings of the bucket or tree `o.name` that are set, as texts by kind.
  private static final String SETTINGS =
      """
      (SELECT coalesce(jsonb_object_agg(kind, content), '{}') FROM (
         SELECT kind, content FROM bucket_document WHERE bucket = o.name AND kind NOT IN ('policy', 'restored')
         UNION ALL
         SELECT v.* FROM bucket b, LATERAL (VALUES
           ('quota', nullif(jsonb_strip_nulls(jsonb_build_object(
              'max_bytes', quota_bytes, 'max_objects', quota_objects)), '{}')::text),
           ('soft-delete', soft_delete_seconds::text), ('versioning', versioning), ('class', class),
           ('storage-class', settings ->> 'storage_class'),
           ('placement', (settings - 'storage_class' - 'primary_class'
                           || jsonb_build_object('layout', k || '+' || m, 'strategy', strategy))::text)
         ) v WHERE b.name = o.name
         UNION ALL
         SELECT 'notifications', jsonb_agg(jsonb_build_object(
                  'id', rule_id, 'kind', kind, 'arn', arn, 'events', events, 'prefix', prefix,
                  'suffix', suffix, 'set_by', set_by) ORDER BY position)::text
           FROM notification_rule WHERE bucket = o.name) setting WHERE content IS NOT NULL)
      """;

  private static final String IN_PAGE =
      "o.name NOT LIKE '.%' AND o.name COLLATE \"C\" >= ? AND coalesce(o.name COLLATE \"C\" < ?, true)";

  private static final String DUMP =
      """
      %s page AS (SELECT name AS bucket, created, %s AS settings FROM owner o WHERE %s)
      SELECT count(*), coalesce(json_agg(page), '[]') FROM page
      """
          .formatted(PolicyBackup.OWNER, SETTINGS, IN_PAGE);

  /// Finds the buckets that only one side has, and those whose name has passed to another.
  private static final String UNMATCHED =
      """
      %s saved AS (SELECT DISTINCT bucket, created FROM json_to_recordset(?::json)
                       AS s(bucket text, created timestamptz) WHERE created IS NOT NULL)
      SELECT s.bucket, o.name FROM saved s FULL JOIN owner o ON o.name = s.bucket
       WHERE CASE WHEN s.bucket IS NULL THEN %s ELSE o.name IS NULL OR NOT (%s) END
       ORDER BY coalesce(s.bucket, o.name)
      """
          .formatted(PolicyBackup.OWNER, IN_PAGE, PolicyBackup.IS_SAME_BUCKET);

  private static final String CHANGED =
      """
      %s pair AS MATERIALIZED (
        SELECT s.bucket, s.settings AS saved, %s AS present
          FROM json_to_recordset(?::json) AS s(bucket text, created timestamptz, settings jsonb)
          JOIN owner o ON o.name = s.bucket AND %s)
      SELECT bucket, kind, saved ->> kind, present ->> kind, site_write_fence(bucket) <> 'OPEN',
             saved ->> 'public-access-block'
        FROM pair, jsonb_object_keys(saved || present) kind
       WHERE saved -> kind IS DISTINCT FROM present -> kind ORDER BY 1, 2
      """
          .formatted(PolicyBackup.OWNER, SETTINGS, PolicyBackup.IS_SAME_BUCKET);

  private record Setting(
      String bucket, String kind, @Nullable String saved, @Nullable String current) {
    Finding toFinding() {
      return new Finding("bucket-" + kind, bucket, State.of(saved, current), describe());
    }

    private String describe() {
      return switch (kind) {
        case "quota" -> DifferenceText.ofFields(parse(saved), parse(current));
        case "soft-delete" -> DifferenceText.ofValues(toPeriod(saved), toPeriod(current));
        case "cors" -> "";
        case "object-lock" -> DifferenceText.ofValues(describeLock(saved), describeLock(current));
        default -> DifferenceText.ofValues(saved, current);
      };
    }
  }

  private BucketSettingsBackup() {}

  /// Blocks.
  static TableDump dump(Connection connection, BackupPage page) throws SQLException {
    try (var statement = connection.prepareStatement(DUMP)) {
      statement.setString(1, page.first());
      statement.setString(2, page.next());
      try (var row = statement.executeQuery()) {
        row.next();
        return new TableDump(TABLE, row.getLong(1), row.getString(2));
      }
    }
  }

  /// Blocks.
  static void plan(
      Connection connection,
      SchemaDump dump,
      PoolState pool,
      NotificationRestore notifications,
      RestorePlan plan)
      throws SQLException {
    var page = PolicyBackup.findPage(dump).orElseGet(() -> PolicyBackup.estimatePage(dump));
    listUnmatched(connection, dump.tables().getFirst(), page, plan);
    var table = dump.find(TABLE).orElse(null);
    if (table == null) {
      if (page.first().isEmpty()) {
        plan.warn(
            "The backup is from an earlier release. It has no trees, origins or event targets, and of each bucket only the policy and the expiry rules.");
      }
      return;
    }
    try (var statement = connection.prepareStatement(CHANGED)) {
      statement.setFetchSize(FETCH_ROWS);
      statement.setString(1, table.json());
      try (var rows = statement.executeQuery()) {
        while (rows.next()) {
          var setting =
              new Setting(
                  rows.getString(1), rows.getString(2), rows.getString(3), rows.getString(4));
          if (setting.kind().equals("acl-generation")) {
            warnOfVoidAcls(setting.bucket(), rows.getString(6), plan);
          } else if (setting.kind().equals("placement")
              && setting.saved() != null
              && setting.current() != null) {
            PlacementRestore.plan(
                setting.bucket(),
                setting.saved(),
                setting.current(),
                new ExpiryRestoreGuard(connection, plan).hasContent(setting.bucket()),
                pool.capacity(),
                plan);
          } else if (setting.kind().equals("notifications")) {
            notifications.planRules(setting.bucket(), setting.saved(), setting.current());
          } else if (rows.getBoolean(5)
              && !Set.of("soft-delete", "storage-class").contains(setting.kind())) {
            // Each site has its own placement, storage classes, notifications and period of soft
            // delete.
            plan.keep(setting.toFinding(), RestorePlan.REPLICATED);
          } else {
            planSetting(setting, plan);
          }
        }
      }
    }
  }

  /// A block ends the public entries of all ACLs in its bucket for good.
  private static void warnOfVoidAcls(String bucket, @Nullable String savedBlock, RestorePlan plan) {
    if (savedBlock != null
        && !PublicAccessBlock.decode(savedBlock).has(PublicAccessBlock.Flag.IGNORE_PUBLIC_ACLS)) {
      plan.warn(
          "Bucket %s has ignored public ACLs since the backup. Those from before stay without effect until they are set again."
              .formatted(bucket));
    }
  }

  private static void listUnmatched(
      Connection connection, TableDump policies, BackupPage page, RestorePlan plan)
      throws SQLException {
    try (var statement = connection.prepareStatement(UNMATCHED)) {
      statement.setString(1, policies.json());
      statement.setString(2, page.first());
      statement.setString(3, page.next());
      try (var rows = statement.executeQuery()) {
        while (rows.next()) {
          var saved = rows.getString(1);
          var state = State.of(saved, rows.getString(2));
          plan.keep(
              new Finding("bucket", requireNonNullElse(saved, rows.getString(2)), state, ""),
              switch (state) {
                case ONLY_HERE -> RestorePlan.NEWER;
                case MISSING -> "a restore creates no bucket";
                case CHANGED -> "another bucket has this name now";
              });
        }
      }
    }
  }

  private static void planSetting(Setting setting, RestorePlan plan) {
    var saved = setting.saved();
    var current = setting.current();
    var bucket = setting.bucket();
    switch (setting.kind()) {
      case "quota" -> {
        var limits = parse(saved);
        var quota =
            new QuotaChange(
                limits.getLong("max_bytes", QuotaChange.NO_LIMIT),
                limits.getLong("max_objects", QuotaChange.NO_LIMIT));
        update(
            setting,
            new UpdateBucket(
                bucket, null, null, null, null, null, null, quota, null, null, null, null),
            plan);
      }
      case "class" ->
          update(setting, new UpdateBucket(bucket, null, saved, null, null, null, null), plan);
      case "storage-class" -> {
        var change =
            new ChangeLayout(
                UpdateBucket.ofStorageClass(
                    bucket, requireNonNullElse(saved, StorageClass.STANDARD)),
                plan.request().accepted());
        plan.restoreIndependently(
            Phase.CONFIGURE,
            setting.toFinding(),
            false,
            bus -> bus.call(LayoutContract.CHANGE_LAYOUT, change));
      }
      case "versioning" -> {
        if (ENABLED.equals(saved)) {
          update(setting, new UpdateBucket(bucket, null, null, null, null, null, saved), plan);
        } else {
          plan.keep(setting.toFinding(), "a restore never suspends versioning");
        }
      }
      case "soft-delete" -> {
        if (toSeconds(saved) > toSeconds(current)) {
          update(setting, UpdateBucket.ofSoftDelete(bucket, toSeconds(saved), false), plan);
        } else {
          plan.keep(setting.toFinding(), "a restore never shortens soft delete");
        }
      }
      case "encryption" -> {
        if (saved != null) {
          setDocument(setting, false, plan);
        } else {
          plan.keep(setting.toFinding(), "a restore never turns encryption off");
        }
      }
      case "object-lock" -> {
        if (saved != null) {
          plan.restoreIndependently(
              Phase.CONFIGURE, setting.toFinding(), weakensLock(saved, current), toCall(setting));
        } else {
          plan.keep(setting.toFinding(), "Object Lock cannot be turned off");
        }
      }
      case "tagging" -> setDocument(setting, false, plan);
      case "cors" -> setDocument(setting, saved != null, plan);
      case "acl" -> setDocument(setting, widensAcl(saved, current), plan);
      case "ownership" ->
          setDocument(
              setting, !ObjectOwnership.BUCKET_OWNER_ENFORCED.wireName().equals(saved), plan);
      case "public-access-block" -> setDocument(setting, liftsBlock(saved, current), plan);
      default -> plan.keep(setting.toFinding(), BackupScope.ONLY_LISTED);
    }
  }

  private static void update(Setting setting, UpdateBucket request, RestorePlan plan) {
    plan.restoreLater(
        setting.toFinding(), false, bus -> bus.call(CatalogContract.UPDATE_BUCKET, request));
  }

  private static void setDocument(Setting setting, boolean widens, RestorePlan plan) {
    plan.restoreLater(setting.toFinding(), widens, toCall(setting));
  }

  /// The change fails if the document is no longer the one that it was judged against.
  private static Consumer<MessageBus> toCall(Setting setting) {
    var request =
        new SetBucketDocument(
            setting.bucket(),
            BucketDocumentKind.ofStoredName(setting.kind()),
            setting.saved(),
            requireNonNullElse(setting.current(), ""));
    return bus -> bus.call(CatalogAttributeContract.SET_BUCKET_DOCUMENT, request);
  }

  /// Whether new versions could be deleted sooner, or by more users.
  private static boolean weakensLock(String saved, @Nullable String current) {
    var before = StoredPolicyCodec.decodeObjectLock(saved).defaultRetention();
    var now =
        current == null ? null : StoredPolicyCodec.decodeObjectLock(current).defaultRetention();
    return now != null
        && (before == null
            || (before.mode() != now.mode() && now.mode() == ObjectRetention.Mode.COMPLIANCE)
            || before
                .startingAt(Instant.EPOCH)
                .until()
                .isBefore(now.startingAt(Instant.EPOCH).until()));
  }

  private static String describeLock(@Nullable String document) {
    if (document == null) {
      return "off";
    }
    var period = StoredPolicyCodec.decodeObjectLock(document).defaultRetention();
    return period == null
        ? "no default retention"
        : "%s for %s"
            .formatted(
                period.mode(), period.years() > 0 ? period.years() + "y" : period.days() + "d");
  }

  private static boolean widensAcl(@Nullable String saved, @Nullable String current) {
    var unset = Principal.ADMIN_USER + ";" + Principal.ADMIN_USER + "=FULL_CONTROL";
    var before = BucketAcl.decode(requireNonNullElse(saved, unset));
    var now = BucketAcl.decode(requireNonNullElse(current, unset));
    return !before.owner().equals(now.owner())
        || !before.acl().entries().stream()
            .allMatch(entry ->
                now.acl().entries().stream()
                    .anyMatch(held ->
                        held.grantee().equals(entry.grantee())
                            && held.includes(entry.permission())));
  }

  /// What an absent block means depends on the configuration, so the worse case is assumed.
  private static boolean liftsBlock(@Nullable String saved, @Nullable String current) {
    var before = PublicAccessBlock.decode(requireNonNullElse(saved, ""));
    var now = PublicAccessBlock.decode(requireNonNullElse(current, PublicAccessBlock.INITIAL));
    return !before.flags().containsAll(now.flags());
  }

  private static JsonObject parse(@Nullable String json) {
    return new JsonObject(requireNonNullElse(json, "{}"));
  }

  private static long toSeconds(@Nullable String period) {
    return period == null ? 0 : Long.parseLong(period);
  }

  private static String toPeriod(@Nullable String seconds) {
    return seconds == null ? "off" : DurationFormat.formatPeriod(toSeconds(seconds) * 1000);
  }
}
