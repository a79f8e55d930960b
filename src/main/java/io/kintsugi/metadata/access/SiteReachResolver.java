package io.kintsugi.metadata.access;

import io.kintsugi.common.sql.FeatureDatabase;
import io.kintsugi.contract.access.AccessContract;
import io.kintsugi.contract.access.SiteReach;
import io.kintsugi.core.RuntimeEnvironment;
import io.vertx.core.Future;
import io.vertx.sqlclient.Row;
import java.time.Duration;
import java.util.List;
import org.jspecify.annotations.Nullable;

/// Confines a caller to the replicated buckets if the other site has written what allows it, or is
/// the primary and knows its secret. All callers share one list of buckets.
///
/// Such a caller reaches nothing on a replica that would not learn of its revocation.
final class SiteReachResolver {
  private static final Duration MAX_AGE = Duration.ofMillis(500);

  private static final SiteReach NOTHING = new SiteReach(true, true, false, List.of());

  /// @param declined whether this replica has joined without identities
  private record SiteState(SiteReach reach, boolean declined) {}

  private final RuntimeEnvironment env;
  private final FeatureDatabase db;
  private SiteReach known = SiteReach.UNCONFINED;
  private @Nullable Future<SiteState> recent;
  private long recentStartNanos;

  SiteReachResolver(RuntimeEnvironment env, FeatureDatabase db) {
    this.env = env;
    this.db = db;
    env.bus().subscribe(AccessContract.CREDENTIALS_CHANGED, _ -> recent = null);
  }

  /// Gives the rights their reach.
  ///
  /// @param ownPolicies see [SiteReach]; they do not count for a key that the primary knows
  Future<UserRights> confine(
      UserRights rights, SharingState user, SharingState key, List<String> ownPolicies) {
    boolean received = user == SharingState.RECEIVED || key == SharingState.RECEIVED;
    if (!received && key == SharingState.LOCAL) {
      return Future.succeededFuture(
          user == SharingState.LOCAL ? rights : rights.withReach(SiteReach.UNCONFINED));
    }
    if (recent == null || env.nanos() - recentStartNanos >= MAX_AGE.toNanos()) {
      recentStartNanos = env.nanos();
      recent =
          db.query("SELECT * FROM site_reach(), site_identities()")
              .map(rows -> rows.iterator().next())
              .map(row -> new SiteState(toReach(row), row.getBoolean("declined")));
    }
    return recent.map(site -> {
      if (received) {
        var reach = site.declined() ? NOTHING : site.reach();
        boolean ownKey =
            key == SharingState.LOCAL || (key == SharingState.SENT && !reach.following());
        return rights.withReach(ownKey ? reach.withOwnPolicies(ownPolicies) : reach);
      }
      return rights.withReach(site.reach().following() ? site.reach() : SiteReach.UNCONFINED);
    });
  }

  private SiteReach toReach(Row row) {
    if (row.getBoolean("suspended")) {
      return NOTHING;
    }
    var names = IdentityRepository.names(row, "names").stream().sorted().toList();
    var reach = new SiteReach(true, row.getBoolean("following"), row.getBoolean("inverted"), names);
    known = reach.equals(known) ? known : reach;
    return known;
  }
}
