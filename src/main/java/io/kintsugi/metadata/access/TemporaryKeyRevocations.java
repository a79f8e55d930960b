package io.kintsugi.metadata.access;

import static java.util.Objects.requireNonNullElse;

import io.kintsugi.common.sql.FeatureDatabase;
import io.kintsugi.contract.access.AccessContract;
import io.kintsugi.contract.access.LoginContract.ExternalIdentity;
import io.kintsugi.contract.access.LoginContract.RevokeTemporaryKeys;
import io.kintsugi.contract.access.LoginContract.TemporaryKey;
import io.kintsugi.contract.access.SiteAccessContract.SharedIdentity;
import io.kintsugi.core.RuntimeEnvironment;
import io.vertx.core.Future;
import java.time.Duration;
import java.time.Instant;
import java.util.HashMap;
import java.util.HashSet;
import java.util.List;
import java.util.Map;
import java.util.Set;
import java.util.stream.Stream;
import org.jspecify.annotations.Nullable;

/// Stores the revocations of temporary keys and sessions, and checks those against a copy of them.
///
/// Each revocation has a higher stamp than all before it, and a key carries the highest stamp of
/// the moment when it was issued. A revocation ends the keys of its subject that carry a lower one,
/// whatever the clocks of the nodes say. The copy is compared with the database at most once in
/// [#MAX_AGE], however many keys are issued or used. Confined to one event loop.
///
/// The stamps of two sites cannot be compared. A replica therefore gives a revocation of its
/// primary a stamp of its own when it first sees it, and so ends the keys that it has issued until
/// then.
final class TemporaryKeyRevocations {
  private static final Duration MAX_AGE = Duration.ofMillis(250);

  /// Longer than any key lasts.
  private static final Duration RETENTION = Duration.ofDays(400);

  private static final String USER = "user/";
  private static final String KEY = "key/";

  // Only triggers write these subjects.
  private static final String LOGIN = "login/";
  private static final String GROUP = "group/";

  /// Starts `received/STAMP/SUBJECT`, which holds the stamp that the other site has given.
  private static final String RECEIVED = "received/";

  /// Longer than the keys, sessions and share links of an external identity last.
  private static final Duration EXTERNAL_EXPORT_PERIOD = Duration.ofDays(3);

  /// The stamp is also the time if the clock allows, so that it still grows after rows were lost.
  private static final String INSERT =
      """
      INSERT INTO temporary_key_revocation
      SELECT $1, greatest($2, max(stamp) + 1) FROM temporary_key_revocation
      ON CONFLICT DO NOTHING
      """;

  private static final String INSERT_RECEIVED =
      """
      INSERT INTO temporary_key_revocation
      SELECT received, (SELECT greatest($2, max(stamp) + 1) FROM temporary_key_revocation)
        FROM unnest($1::text[]) received
       WHERE NOT EXISTS (SELECT FROM temporary_key_revocation WHERE subject = received)
      """;

  private record Snapshot(String checksum, long latestStamp, Map<String, Long> stamps) {}

  private final RuntimeEnvironment env;
  private final FeatureDatabase db;
  private Snapshot known = new Snapshot("", 0, Map.of());
  private @Nullable Future<Snapshot> recent;
  private long recentStartNanos;

  TemporaryKeyRevocations(RuntimeEnvironment env, FeatureDatabase db) {
    this.env = env;
    this.db = db;
    env.bus().subscribe(AccessContract.CREDENTIALS_CHANGED, _ -> recent = null);
  }

  /// Revokes the keys of a parent. The caller must announce the change after the commit.
  Future<?> revoke(IdentityTransaction tx, String parentKey) {
    return tx.query(INSERT, KEY + parentKey, env.clock().millis());
  }

  Future<?> revoke(RevokeTemporaryKeys request) {
    return db.query(
            INSERT,
            request.user() == null ? KEY + request.accessKey() : USER + request.user(),
            env.clock().millis())
        .andThen(_ -> recent = null);
  }

  /// Returns this site's own revocations for the given users and keys, and for external identities.
  /// Each site has its own built-in user, so a revocation for that is sent as one for its keys.
  Future<Map<String, Long>> export(IdentityTransaction tx, List<SharedIdentity> sent) {
    long since = env.clock().millis() - EXTERNAL_EXPORT_PERIOD.toMillis();
    return tx.query(
            "SELECT subject, max(stamp) FROM temporary_key_revocation"
                + " WHERE subject ^@ $1 OR subject ^@ $2 GROUP BY subject",
            USER,
            KEY)
        .compose(rows ->
            env.compute(() -> {
              var all = new HashMap<String, Long>();
              rows.forEach(row -> all.put(row.getString(0), row.getLong(1)));
              var ofAdmin = all.get(SharedIdentityPlan.ADMIN);
              var ids = new HashSet<String>();
              for (var each : sent) {
                ids.add(each.id());
                if (ofAdmin != null && each.uses().contains(SharedIdentityPlan.ADMIN)) {
                  all.merge(each.id(), ofAdmin, Math::max);
                }
              }
              all.entrySet()
                  .removeIf(each ->
                      isExternal(each.getKey())
                          ? each.getValue() < since
                          : !ids.contains(each.getKey()));
              return all;
            }));
  }

  /// Stores the primary's revocations for external identities and for the accepted ids, and returns
  /// how many were new. The caller must announce the change after the commit.
  Future<Integer> receive(IdentityTransaction tx, Map<String, Long> sent, Set<String> accepted) {
    return env.compute(() ->
            sent.entrySet().stream()
                .filter(each -> accepted.contains(each.getKey()) || isExternal(each.getKey()))
                .map(each -> RECEIVED + each.getValue() + "/" + each.getKey())
                .toArray(String[]::new))
        .compose(subjects -> tx.query(INSERT_RECEIVED, subjects, env.clock().millis()))
        .map(rows -> rows.rowCount());
  }

  private static boolean isExternal(String subject) {
    return subject.startsWith(USER)
        && SharedIdentityPlan.isExternal(SharedIdentityPlan.nameOf(subject));
  }

  Future<Long> latestStamp() {
    return recentSnapshot().map(Snapshot::latestStamp);
  }

  Future<Boolean> isRevoked(String accessKey, TemporaryKey key) {
    var parent = key.scope().parent();
    return recentSnapshot()
        .map(snapshot ->
            Stream.of(
                    KEY + accessKey,
                    USER + key.scope().user(),
                    parent == null ? "" : KEY + parent.accessKey())
                .anyMatch(subject ->
                    snapshot.stamps().getOrDefault(subject, 0L) > key.revocationStamp()));
  }

  /// Returns whether the user has been disabled since a token opened a session or issued a link.
  Future<Boolean> hasEndedLogin(String user, long stamp) {
    return recentSnapshot()
        .map(snapshot -> snapshot.stamps().getOrDefault(LOGIN + user, 0L) > stamp);
  }

  /// Returns whether all keys of an identity have been revoked since it signed in.
  Future<Boolean> isRevoked(ExternalIdentity identity) {
    long stamp = requireNonNullElse(identity.revocationStamp(), 0L);
    return recentSnapshot()
        .map(snapshot -> snapshot.stamps().getOrDefault(USER + identity.user(), 0L) > stamp);
  }

  /// Returns the groups of an identity that have not been removed since it signed in.
  Future<List<String>> remainingGroups(ExternalIdentity identity) {
    long stamp = requireNonNullElse(identity.revocationStamp(), 0L);
    return recentSnapshot()
        .map(snapshot ->
            identity.groups().stream()
                .filter(group -> snapshot.stamps().getOrDefault(GROUP + group, 0L) <= stamp)
                .toList());
  }

  Future<?> removeObsolete(Instant now) {
    return db.query(
        "DELETE FROM temporary_key_revocation WHERE stamp < $1",
        now.toEpochMilli() - RETENTION.toMillis());
  }

  private Future<Snapshot> recentSnapshot() {
    if (recent == null || env.nanos() - recentStartNanos >= MAX_AGE.toNanos()) {
      recentStartNanos = env.nanos();
      recent =
          db.query("SELECT coalesce(sum(stamp), 0)::text FROM temporary_key_revocation")
              .map(rows -> rows.iterator().next().getString(0))
              .compose(checksum ->
                  checksum.equals(known.checksum())
                      ? Future.succeededFuture(known)
                      : load(checksum));
    }
    return recent;
  }

  private Future<Snapshot> load(String checksum) {
    return db.query("SELECT subject, stamp FROM temporary_key_revocation ORDER BY stamp")
        .map(rows -> {
          var stamps = new HashMap<String, Long>();
          long latest = 0;
          for (var row : rows) {
            latest = row.getLong("stamp");
            var subject = row.getString("subject");
            stamps.put(subject.startsWith(RECEIVED) ? subject.split("/", 3)[2] : subject, latest);
          }
          known = new Snapshot(checksum, latest, stamps);
          return known;
        });
  }
}
