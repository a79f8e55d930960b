package io.kintsugi.metadata.access;

import static java.util.Objects.requireNonNullElse;

import io.kintsugi.contract.catalog.CatalogContract.QuotaChange;
import io.kintsugi.contract.catalog.CatalogContract.SetUserQuota;
import io.kintsugi.contract.catalog.CatalogContract.UserQuota;
import io.kintsugi.core.Pure;
import java.util.List;
import java.util.Objects;
import org.jspecify.annotations.Nullable;

/// The limits of one user as replication has last left them, and those that this site has set.
///
/// A limit that differs from what replication has left was set here. It is remembered, because the
/// primary's may be lower for a while. The catalog changes a quota in a transaction of its own, so
/// the agreement is stored before that with both values, and again afterwards.
@Pure
record QuotaAgreement(Limit bytes, Limit buckets) {
  private static final long UNLIMITED = Long.MAX_VALUE;

  /// That of a user whose quota neither site has changed.
  static final QuotaAgreement DEFAULT = on(UserQuota.DEFAULT);

  /// The state of one limit.
  ///
  /// @param own what was set here; null if nothing was
  /// @param present the value in the catalog
  /// @param next the value that replaces it, or has done so already
  record Limit(@Nullable Long own, long present, long next) {
    private boolean explains(long local) {
      return local == present || local == next;
    }

    /// The lower limit wins, but the primary's default is no limit that somebody has set.
    private Limit afterReceiving(long local, long received, long byDefault) {
      var set = explains(local) ? own : Long.valueOf(local);
      if (set == null) {
        return new Limit(null, local, received);
      }
      return new Limit(set, local, received == byDefault ? set : Math.min(set, received));
    }

    /// What a site sets as the primary is the limit of both.
    private Limit afterSending(long local) {
      return new Limit(explains(local) ? own : null, local, local);
    }

    private Limit applied() {
      return new Limit(own, next, next);
    }

    private String format() {
      return Objects.toString(own, "") + "/" + present + "/" + next;
    }

    private static Limit parse(String text) {
      var parts = text.split("/", -1);
      return new Limit(
          parts[0].isEmpty() ? null : Long.valueOf(parts[0]),
          Long.parseLong(parts[1]),
          Long.parseLong(parts[2]));
    }
  }

  /// Returns the agreement under which neither the default nor this quota counts as set here.
  static QuotaAgreement on(UserQuota quota) {
    return new QuotaAgreement(
        new Limit(null, UNLIMITED, valueOf(quota.maxBytes())),
        new Limit(null, UserQuota.DEFAULT_MAX_BUCKETS, valueOf(quota.maxBuckets())));
  }

  QuotaAgreement afterReceiving(UserQuota local, UserQuota received) {
    return new QuotaAgreement(
        bytes.afterReceiving(valueOf(local.maxBytes()), valueOf(received.maxBytes()), UNLIMITED),
        buckets.afterReceiving(
            valueOf(local.maxBuckets()),
            valueOf(received.maxBuckets()),
            UserQuota.DEFAULT_MAX_BUCKETS));
  }

  QuotaAgreement afterSending(UserQuota local) {
    return new QuotaAgreement(
        bytes.afterSending(valueOf(local.maxBytes())),
        buckets.afterSending(valueOf(local.maxBuckets())));
  }

  /// Returns the agreement once the catalog has the next values.
  QuotaAgreement applied() {
    return new QuotaAgreement(bytes.applied(), buckets.applied());
  }

  SetUserQuota toChange(String user) {
    return new SetUserQuota(user, toChange(bytes), toChange(buckets));
  }

  private static long toChange(Limit limit) {
    return limit.next() == UNLIMITED ? QuotaChange.NO_LIMIT : limit.next();
  }

  private static long valueOf(@Nullable Long limit) {
    return requireNonNullElse(limit, UNLIMITED);
  }

  List<String> format() {
    return List.of(bytes.format(), buckets.format());
  }

  static QuotaAgreement parse(List<String> limits) {
    return new QuotaAgreement(Limit.parse(limits.getFirst()), Limit.parse(limits.getLast()));
  }
}
