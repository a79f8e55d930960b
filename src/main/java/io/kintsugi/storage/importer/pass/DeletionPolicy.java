package io.kintsugi.storage.importer.pass;

import io.kintsugi.contract.importer.CatalogImportContract.BucketClaim;
import io.kintsugi.contract.importer.ImportContract.LossSurvey;
import io.kintsugi.core.JsonCodec;
import io.kintsugi.core.Pure;
import io.kintsugi.storage.importer.copy.DeletionHold;
import io.kintsugi.storage.importer.copy.DeletionHold.Decision;
import io.kintsugi.storage.importer.copy.DeletionHold.Reason;
import java.time.Duration;
import java.time.Instant;
import java.util.HashMap;
import java.util.Map;
import org.jspecify.annotations.Nullable;

/// What an import remembers about a bucket from one [DeletionRound] to the next.
///
/// It is stored as JSON in the bucket's claim, which is journaled.
///
/// @param identity the creation time of the source's bucket that the copies are from; empty if it
///   is not known
/// @param recent null if nothing was deleted since the last decision
@Pure
record DeletionPolicy(
    String identity, @Nullable DeletionHold hold, @Nullable RecentDeletions recent) {
  static final String CLAIM_ENTRY = "deletion-policy";
  static final DeletionPolicy INITIAL = new DeletionPolicy("", null, null);

  /// An identity that no bucket has.
  static final String LOST_IDENTITY = "lost";

  private static final Duration WINDOW = Duration.ofDays(1);

  /// Adds up the passes of one day.
  ///
  /// @param peak the most copies that the bucket had before a deletion
  /// @param deleted the deleted versions that were written before `since`
  record RecentDeletions(Instant since, long peak, long deleted) {}

  static DeletionPolicy of(Map<String, String> claimEntries) {
    var json = claimEntries.get(CLAIM_ENTRY);
    return json == null ? INITIAL : JsonCodec.decode(json, DeletionPolicy.class);
  }

  BucketClaim storeIn(BucketClaim claim) {
    var entries = new HashMap<>(claim.settings());
    entries.put(CLAIM_ENTRY, JsonCodec.encodeToString(this));
    return new BucketClaim(claim.bucket(), claim.importId(), claim.bucketCreated(), entries, false);
  }

  DeletionPolicy withIdentity(String next) {
    return new DeletionPolicy(next, hold, recent);
  }

  DeletionPolicy withHold(DeletionHold next) {
    return new DeletionPolicy(identity, next, recent);
  }

  DeletionPolicy afterVanishing() {
    return hold != null && hold.reason() == Reason.VANISHED
        ? this
        : withIdentity(identity.isEmpty() ? LOST_IDENTITY : identity)
            .withHold(new DeletionHold(Reason.VANISHED, 0, null, LOST_IDENTITY, Decision.OPEN));
  }

  /// Without a recorded identity, a bucket that is younger than its copy is taken for another.
  boolean isRecreated(String current, Instant copyCreated) {
    return identity.isEmpty()
        ? !current.isEmpty() && Instant.parse(current).isAfter(copyCreated)
        : !identity.equals(current);
  }

  RecentDeletions recentWith(LossSurvey survey, Instant now) {
    return recent == null || Duration.between(recent.since(), now).abs().compareTo(WINDOW) > 0
        ? new RecentDeletions(now, survey.copies(), 0)
        : new RecentDeletions(
            recent.since(), Math.max(recent.peak(), survey.copies()), recent.deleted());
  }
}
