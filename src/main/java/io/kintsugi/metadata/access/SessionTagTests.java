package io.kintsugi.metadata.access;

import io.kintsugi.common.authorization.TagRestrictions;
import io.kintsugi.common.journal.JournaledWriter;
import io.kintsugi.common.sql.FeatureDatabase;
import io.kintsugi.contract.access.LoginContract.TemporaryKeyScope;
import io.kintsugi.core.FailureCode;
import io.kintsugi.core.KintsugiException;
import io.vertx.core.Future;
import java.time.Instant;
import java.time.ZoneOffset;
import java.time.temporal.ChronoUnit;
import org.jspecify.annotations.Nullable;

/// Stores what the session policies of temporary keys ask of tags, so that restores and copies heed
/// it like the policy of a stored key.
///
/// All keys of one parent with the same tests share a row. Its expiry is rounded up to the hour, so
/// most of them write nothing.
record SessionTagTests(FeatureDatabase db, JournaledWriter journal) {
  static final int MAX_PER_USER = 1_000;

  /// Returns whether there was room.
  private static final String SAVE =
      """
      WITH wanted AS (
        SELECT encode(sha256(convert_to(jsonb_build_array($2::text, $3::text[], $4::text)::text, 'UTF8')), 'hex') AS id
      ), admitted AS (
        SELECT id FROM wanted WHERE $6 > (
          SELECT count(*) FROM session_tag_test WHERE user_name = $1 AND digest <> id AND expires > now())
      ), saved AS (
        INSERT INTO session_tag_test AS s
        SELECT $1, a.id, (SELECT c.id FROM credential c WHERE c.id = $2), $3, $4, $5 FROM admitted a
        ON CONFLICT (user_name, digest) DO UPDATE SET expires = $5 WHERE s.expires < $5)
      SELECT EXISTS (TABLE admitted)
      """;

  /// Returns null if the key's policy tests no tag.
  static @Nullable String testsOf(TemporaryKeyScope scope) {
    return scope.policy() == null ? null : TagRestrictions.reduce(scope.policy());
  }

  /// Completes when the tests are journaled. Fails with QUOTA_EXCEEDED if the user has too many.
  Future<?> record(TemporaryKeyScope scope) {
    var tests = testsOf(scope);
    if (tests == null) {
      return Future.succeededFuture();
    }
    var parent = scope.parent();
    var identity = scope.identity();
    var expires = scope.expires().truncatedTo(ChronoUnit.HOURS).plus(1, ChronoUnit.HOURS);
    return journal
        .write(() ->
            db.query(
                SAVE,
                scope.user(),
                parent == null ? null : parent.accessKey(),
                identity == null ? null : IdentityTransaction.toArray(identity.groups()),
                tests,
                expires.atOffset(ZoneOffset.UTC),
                (long) MAX_PER_USER))
        .compose(rows ->
            rows.iterator().next().getBoolean(0)
                ? Future.succeededFuture()
                : Future.failedFuture(
                    KintsugiException.of(
                        FailureCode.QUOTA_EXCEEDED,
                        "The temporary keys of this user test tags in %d different ways. Reuse one of them, or wait until some have expired."
                            .formatted(MAX_PER_USER))));
  }

  Future<?> removeExpiredBefore(Instant time) {
    return db.query(
        "DELETE FROM session_tag_test WHERE expires < $1", time.atOffset(ZoneOffset.UTC));
  }
}
