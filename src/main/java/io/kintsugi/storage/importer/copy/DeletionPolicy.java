package io.kintsugi.storage.importer.copy;

import io.kintsugi.contract.importer.CatalogImportContract.BucketClaim;
import io.kintsugi.contract.importer.ImportContract.HoldDecision;
import io.kintsugi.contract.importer.ImportContract.LossSurvey;
import io.kintsugi.contract.importer.ImportContract.LostKeyRange;
import io.kintsugi.contract.model.LabeledEnum;
import io.kintsugi.core.JsonCodec;
import io.kintsugi.core.KintsugiException;
import io.kintsugi.core.Pure;
import java.time.Duration;
import java.time.Instant;
import java.util.HashMap;
import java.util.Map;
import org.jspecify.annotations.Nullable;

/// Decides whether the copy of a bucket may follow the deletions at its source.
///
/// It is stored as JSON in the bucket's claim, which is journaled.
///
/// @param identity the creation time of the source's bucket that the copies are from; empty if it
///   is not known
/// @param recent null if nothing was deleted since the last decision
@Pure
public record DeletionPolicy(
    String identity, @Nullable Hold hold, @Nullable RecentDeletions recent) {
  public static final String CLAIM_ENTRY = "deletion-policy";
  public static final DeletionPolicy INITIAL = new DeletionPolicy("", null, null);

  /// An identity that no bucket has.
  static final String LOST_IDENTITY = "lost";

  private static final Duration WINDOW = Duration.ofDays(1);
  private static final int FEW_VERSIONS = 10;

  public enum HoldReason implements LabeledEnum {
    RECREATED,
    ROLLED_BACK,
    LARGE,
    VANISHED,
    RETURNED;

    public String describe() {
      return switch (this) {
        case RECREATED -> "The source's bucket seems to have been created again.";
        case ROLLED_BACK -> "The source seems to have gone back to an earlier state.";
        case LARGE -> "Unusually many versions are gone from the source.";
        case VANISHED -> "The source no longer lists the bucket.";
        case RETURNED -> "The bucket was missing at the source for a while.";
      };
    }
  }

  /// @param range null for all keys
  /// @param identity that of the source's bucket when the versions were counted
  /// @param deletes the operator's decision, until a pass has carried it out
  public record Hold(
      HoldReason reason,
      long versions,
      @Nullable LostKeyRange range,
      String identity,
      @Nullable Boolean deletes) {}

  /// Adds up the passes of one day.
  ///
  /// @param peak the most copies that the bucket had before a deletion
  /// @param deleted the deleted versions that were written before `since`
  public record RecentDeletions(Instant since, long peak, long deleted) {}

  public static DeletionPolicy of(Map<String, String> claimEntries) {
    var json = claimEntries.get(CLAIM_ENTRY);
    return json == null ? INITIAL : JsonCodec.decode(json, DeletionPolicy.class);
  }

  public BucketClaim storeIn(BucketClaim claim) {
    var entries = new HashMap<>(claim.settings());
    entries.put(CLAIM_ENTRY, JsonCodec.encodeToString(this));
    return new BucketClaim(claim.bucket(), claim.importId(), claim.bucketCreated(), entries, false);
  }

  DeletionPolicy withIdentity(String next) {
    return new DeletionPolicy(next, hold, recent);
  }

  DeletionPolicy withHold(Hold next) {
    return new DeletionPolicy(identity, next, recent);
  }

  public DeletionPolicy afterVanishing() {
    return hold != null && hold.reason() == HoldReason.VANISHED
        ? this
        : withIdentity(identity.isEmpty() ? LOST_IDENTITY : identity)
            .withHold(new Hold(HoldReason.VANISHED, 0, null, LOST_IDENTITY, null));
  }

  /// Throws CONFLICT if there is nothing to decide.
  public DeletionPolicy afterDecision(HoldDecision decision) {
    if (hold == null) {
      throw KintsugiException.conflict("No deletion is held in bucket " + decision.bucket() + ".");
    }
    if (hold.reason() == HoldReason.VANISHED && decision.deletes()) {
      throw KintsugiException.conflict(
          "An import never deletes a bucket. Delete " + decision.bucket() + " with an S3 client.");
    }
    return withHold(
        new Hold(
            hold.reason(),
            decision.deletes() ? decision.versions() : hold.versions(),
            hold.range(),
            hold.identity(),
            decision.deletes()));
  }

  /// Without a recorded identity, a bucket that is younger than its copy is taken for another.
  public boolean isRecreated(String current, Instant copyCreated) {
    return identity.isEmpty()
        ? !current.isEmpty() && Instant.parse(current).isAfter(copyCreated)
        : !identity.equals(current);
  }

  /// Returns whether a new write at the source might replace a held version.
  boolean mayHold(String key) {
    return hold != null && (hold.range() == null || hold.range().contains(key));
  }

  /// Returns whether the operator wants the versions deleted, or null if that is open. A decision
  /// does not cover another bucket of the name. A confirmation allows for a tenth more versions,
  /// because ordinary deletions go on.
  public @Nullable Boolean decisionOn(String current, LossSurvey survey) {
    if (hold == null || !hold.identity().equals(current)) {
      return null;
    }
    boolean exceeded = survey.lost() > hold.versions() + hold.versions() / 10;
    return (exceeded && Boolean.TRUE.equals(hold.deletes())) ? null : hold.deletes();
  }

  /// Returns null if the deletions are ordinary. A hold lasts while anything is missing, or the end
  /// of a restore would look like a small deletion.
  public @Nullable HoldReason reasonToHold(LossSurvey survey, Instant now) {
    if (survey.lost() == 0) {
      return null;
    }
    if (hold != null) {
      return hold.reason() == HoldReason.VANISHED ? HoldReason.RETURNED : hold.reason();
    }
    var day = recentWith(survey, now);
    long earlier = Math.max(day.deleted(), day.peak() - survey.copies());
    if (survey.reverted() == 0 && isLarge(earlier + survey.lost(), day.peak())) {
      return HoldReason.LARGE;
    }
    boolean lostNewest =
        survey.lost() > FEW_VERSIONS && survey.oldestLostMillis() > survey.newestIntactMillis();
    return survey.reverted() > 0 || lostNewest ? HoldReason.ROLLED_BACK : null;
  }

  RecentDeletions recentWith(LossSurvey survey, Instant now) {
    return recent == null || Duration.between(recent.since(), now).abs().compareTo(WINDOW) > 0
        ? new RecentDeletions(now, survey.copies(), 0)
        : new RecentDeletions(
            recent.since(), Math.max(recent.peak(), survey.copies()), recent.deleted());
  }

  /// A fifth of the versions is large. Of a few, it takes half and at least three, or both of two.
  private static boolean isLarge(long lost, long total) {
    return lost > FEW_VERSIONS
        ? lost * 5 >= total
        : (lost >= 3 && lost * 2 >= total) || (lost == 2 && total == 2);
  }
}
