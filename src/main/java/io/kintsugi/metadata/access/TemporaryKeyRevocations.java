package io.kintsugi.metadata.access;

import static java.util.Objects.requireNonNullElse;

import io.kintsugi.common.sql.FeatureDatabase;
import io.kintsugi.contract.access.AccessContract;
import io.kintsugi.contract.access.LoginContract.ExternalIdentity;
import io.kintsugi.contract.access.LoginContract.RevokeTemporaryKeys;
import io.kintsugi.contract.access.LoginContract.TemporaryKey;
import io.kintsugi.core.RuntimeEnvironment;
import io.vertx.core.Future;
import java.time.Duration;
import java.time.Instant;
import java.util.HashMap;
import java.util.List;
import java.util.Map;
import java.util.stream.Stream;
import org.jspecify.annotations.Nullable;

/// Stores the revocations of temporary keys and sessions, and checks those against a copy of them.
///
/// Each revocation has a higher stamp than all before it, and a key carries the highest stamp of
/// the moment when it was issued. A revocation ends the keys of its subject that carry a lower one,
/// whatever the clocks of the nodes say. The copy is compared with the database at most once in
/// [#MAX_AGE], however many keys are issued or used. Confined to one event loop.
final class TemporaryKeyRevocations {
  private static final Duration MAX_AGE = Duration.ofMillis(250);

  /// Longer than any key lasts.
  private static final Duration RETENTION = Duration.ofDays(400);

  private static final String USER = "user/";
  private static final String KEY = "key/";

  // Only triggers write these subjects.
  private static final String LOGIN = "login/";
  private static final String GROUP = "group/";

  /// The stamp is also the time if the clock allows, so that it still grows after rows were lost.
  private static final String INSERT =
      """
      INSERT INTO temporary_key_revocation
      SELECT $1, greatest($2, max(stamp) + 1) FROM temporary_key_revocation
      ON CONFLICT DO NOTHING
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
            stamps.put(row.getString("subject"), latest);
          }
          known = new Snapshot(checksum, latest, stamps);
          return known;
        });
  }
}
