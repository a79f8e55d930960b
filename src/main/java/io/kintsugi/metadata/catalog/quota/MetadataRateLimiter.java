package io.kintsugi.metadata.catalog.quota;

import static io.kintsugi.contract.model.bucket.BucketQuota.METADATA_BYTES_PER_ENTRY;

import com.github.benmanes.caffeine.cache.Cache;
import com.github.benmanes.caffeine.cache.Caffeine;
import io.kintsugi.contract.model.bucket.QuotaUsage;
import io.kintsugi.core.FailureReason;
import io.kintsugi.core.JsonCodec;
import io.kintsugi.core.KintsugiException;
import io.kintsugi.core.RuntimeEnvironment;
import io.kintsugi.metadata.catalog.db.Database;
import io.kintsugi.metadata.catalog.db.Logged;
import io.kintsugi.metadata.catalog.db.SqlIds;
import io.kintsugi.metadata.catalog.db.SqlRows;
import io.vertx.core.Future;
import java.time.Duration;
import java.util.List;
import java.util.function.Function;
import org.jspecify.annotations.Nullable;

/// Limits how fast the holder of a quota writes metadata through this node.
///
/// Replacing a document or tags leaves the usage as it was, but the old content stays in the change
/// log, the journal and PostgreSQL's files for a while. So does a write that is rolled back. Each
/// holder therefore has token buckets of twice its entries, which refill in ten minutes. Small
/// requests have one of their own, so that large ones cannot delay the revocation of a permission.
public final class MetadataRateLimiter {
  private static final Duration REFILL_TIME = Duration.ofMinutes(10);
  private static final Duration LIMITS_TTL = Duration.ofSeconds(1);
  private static final int MAX_SMALL_ENTRIES = 8;
  private static final int MAX_CACHED = 10_000;

  /// The limit is part of the key, so that a new quota starts with full token buckets.
  private record Account(String holder, long maxEntries, boolean small) {
    static Account of(QuotaUsage quota, long entries) {
      return new Account(quota.holder(), quota.quota().maxEntries(), entries <= MAX_SMALL_ENTRIES);
    }
  }

  private record Subject(@Nullable String bucket, @Nullable String user) {}

  private final Database db;
  private final RuntimeEnvironment env;
  private final Cache<Subject, List<QuotaUsage>> limits;

  /// When each token bucket is full again.
  private final Cache<Account, Long> refilledNanos;

  public MetadataRateLimiter(Database db, RuntimeEnvironment env) {
    this.db = db;
    this.env = env;
    limits = newCache(env).expireAfterWrite(LIMITS_TTL).build();
    refilledNanos = newCache(env).build();
  }

  private static Caffeine<Object, Object> newCache(RuntimeEnvironment env) {
    return Caffeine.newBuilder().ticker(env::nanos).executor(Runnable::run).maximumSize(MAX_CACHED);
  }

  /// Returns a handler that charges each request to the quotas of its bucket, if it has one.
  public <Q extends Record, A extends Record> Function<Q, Future<A>> byBucket(
      Function<Q, @Nullable String> bucket, Function<Q, Future<A>> handler) {
    return request -> run(new Subject(bucket.apply(request), null), request, handler);
  }

  /// Returns a handler that charges each request to the quota of its user, if it has one.
  public <Q extends Record, A extends Record> Function<Q, Future<A>> byUser(
      Function<Q, @Nullable String> user, Function<Q, Future<A>> handler) {
    return request -> run(new Subject(null, user.apply(request)), request, handler);
  }

  /// Charges the larger of request and response, because a small change can rewrite a large row.
  private <Q extends Record, A extends Record> Future<A> run(
      Subject subject, Q request, Function<Q, Future<A>> handler) {
    return findLimits(subject)
        .compose(quotas -> {
          if (quotas.isEmpty()) {
            return handler.apply(request);
          }
          long entries = entriesOf(request);
          acquire(quotas, entries);
          return handler
              .apply(request)
              .onSuccess(response -> {
                long rest = Math.max(0, entriesOf(response) - entries);
                quotas.forEach(quota -> charge(Account.of(quota, entries), rest));
              });
        });
  }

  private static long entriesOf(Record message) {
    Record sent = message instanceof Logged<?> logged ? logged.result() : message;
    return Math.max(1, JsonCodec.encode(sent).length / METADATA_BYTES_PER_ENTRY);
  }

  private Future<List<QuotaUsage>> findLimits(Subject subject) {
    var name = subject.bucket() == null ? subject.user() : subject.bucket();
    if (name == null || !SqlIds.isStorable(name)) {
      return Future.succeededFuture(List.of());
    }
    var cached = limits.getIfPresent(subject);
    return cached != null
        ? Future.succeededFuture(cached)
        : db.query(QuotaLimits.FIND, subject.bucket(), subject.user())
            .map(rows -> SqlRows.map(rows, QuotaLimits::toQuota))
            .onSuccess(found -> limits.put(subject, found));
  }

  /// Must follow the creation or update of a bucket, whose name may be cached as having no quota.
  public void invalidate(String bucket) {
    limits.invalidate(new Subject(bucket, null));
  }

  /// Like [#tryAcquire], but throws UNAVAILABLE with the reason SLOW_DOWN.
  public void acquire(List<QuotaUsage> quotas, long entries) {
    if (!tryAcquire(quotas, entries)) {
      throw KintsugiException.unavailable(
          "Cannot write: metadata is changing faster than the quota allows. Retry later, or ask an"
              + " administrator to raise the quota.",
          FailureReason.SLOW_DOWN);
    }
  }

  /// Charges the entries unless a token bucket is empty. The last request may overdraw it.
  public boolean tryAcquire(List<QuotaUsage> quotas, long entries) {
    var accounts = quotas.stream().map(quota -> Account.of(quota, entries)).toList();
    if (accounts.stream().anyMatch(account -> debtNanos(account) > REFILL_TIME.toNanos())) {
      return false;
    }
    accounts.forEach(account -> charge(account, entries));
    return true;
  }

  private long debtNanos(Account account) {
    var refilled = refilledNanos.getIfPresent(account);
    return refilled == null ? 0 : Math.max(0, refilled - env.nanos());
  }

  private void charge(Account account, long entries) {
    // A request above the limit is refused before it is stored.
    double share = Math.min(1.0, (double) entries / account.maxEntries()) / 2;
    refilledNanos.put(
        account, env.nanos() + debtNanos(account) + (long) (share * REFILL_TIME.toNanos()));
  }
}
