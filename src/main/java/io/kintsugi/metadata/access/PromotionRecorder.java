package io.kintsugi.metadata.access;

import static java.util.stream.Collectors.toSet;

import io.kintsugi.contract.access.AccessContract.Creator;
import io.vertx.core.Future;
import java.util.Optional;
import java.util.Set;
import java.util.function.Supplier;
import org.jspecify.annotations.Nullable;

/// Marks the users and groups that a caller makes administrators, unless that caller is
/// [independent][CredentialProvenance]. Otherwise the thief of an S3 secret could end retention
/// through an accomplice, whose own password is independent.
///
/// It compares the sources of the permission before and after a change, so it does not matter
/// whether that sets permissions, adds a member, or enables a user or a group.
record PromotionRecorder(CredentialProvenance provenance) {
  /// One way in which a user or group has the permission `admin`.
  ///
  /// @param group the one from which a user has it, or empty if it is the subject's own
  private record Source(boolean isUser, String name, String group) {}

  private static final String SELECT_SOURCES =
      """
      WITH admins AS (SELECT name FROM identity_group WHERE 'admin' = ANY (permissions) AND NOT disabled),
           account AS (SELECT * FROM app_user LEFT JOIN identity_user USING (name)
                        WHERE disabled IS NOT TRUE AND ($1::text IS NULL OR name = $1))
      SELECT false, name, '' FROM admins
      UNION ALL SELECT true, name, '' FROM account WHERE 'admin' = ANY (permissions)
      UNION ALL SELECT true, u.name, g.name FROM account u JOIN admins g ON g.name = ANY (u.groups)
      """;

  /// Runs a change and marks those whom it promotes. An independent caller clears the mark of those
  /// who were no administrators before.
  ///
  /// @param caller null counts as not independent
  /// @param user the only one that the change affects, or null
  <T> Future<T> record(
      IdentityTransaction tx,
      @Nullable Creator caller,
      @Nullable String user,
      Supplier<Future<T>> change) {
    // The change may take the caller out of a marked group, so its rights are judged first.
    Future<Optional<Creator>> unmarked =
        caller == null
            ? Future.succeededFuture(Optional.empty())
            : provenance
                .hasIndependentRights(tx::query, caller)
                .map(independent -> Optional.of(caller).filter(_ -> independent));
    return unmarked.compose(author ->
        readSources(tx, user)
            .compose(before ->
                change.get().compose(result -> compare(tx, author, user, before).map(result))));
  }

  /// Judges the credential only after a promotion, because that compares it with every S3 secret.
  private Future<?> compare(
      IdentityTransaction tx, Optional<Creator> author, @Nullable String user, Set<Source> before) {
    return readSources(tx, user)
        .compose(after ->
            before.containsAll(after)
                ? Future.succeededFuture()
                : author
                    .map(caller -> provenance.isIndependent(tx, caller))
                    .orElseGet(() -> Future.succeededFuture(false))
                    .compose(independent -> mark(tx, before, after, independent).mapEmpty()));
  }

  private static Future<Set<Source>> readSources(IdentityTransaction tx, @Nullable String user) {
    return tx.query(SELECT_SOURCES, user)
        .map(rows ->
            rows.stream()
                .map(row -> new Source(row.getBoolean(0), row.getString(1), row.getString(2)))
                .collect(toSet()));
  }

  private static Future<?> mark(
      IdentityTransaction tx, Set<Source> before, Set<Source> after, boolean independent) {
    var earlier = before.stream().map(PromotionRecorder::subjectOf).collect(toSet());
    var promoted =
        after.stream()
            .filter(source ->
                independent ? !earlier.contains(subjectOf(source)) : !before.contains(source))
            .toList();
    return tx.query(
        """
        WITH users AS (UPDATE app_user SET dependent_admin = $1
                        WHERE name = ANY ($2) AND dependent_admin IS DISTINCT FROM $1)
        UPDATE identity_group SET dependent_admin = $1
         WHERE name = ANY ($3) AND dependent_admin IS DISTINCT FROM $1
        """,
        independent ? null : Boolean.TRUE,
        promoted.stream().filter(Source::isUser).map(Source::name).toArray(String[]::new),
        promoted.stream().filter(each -> !each.isUser()).map(Source::name).toArray(String[]::new));
  }

  private static Source subjectOf(Source source) {
    return new Source(source.isUser(), source.name(), "");
  }
}
