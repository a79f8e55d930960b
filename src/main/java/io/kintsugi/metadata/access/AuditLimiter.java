package io.kintsugi.metadata.access;

import com.github.benmanes.caffeine.cache.Cache;
import com.github.benmanes.caffeine.cache.Caffeine;
import io.kintsugi.contract.access.AccessContract.AuditEntry;
import io.kintsugi.contract.access.Principal;
import io.kintsugi.contract.model.EmptyResponse;
import io.kintsugi.core.FailureCode;
import io.kintsugi.core.KintsugiException;
import io.kintsugi.core.RuntimeEnvironment;
import io.vertx.core.Future;
import java.nio.charset.StandardCharsets;
import java.time.Duration;
import java.time.temporal.ChronoUnit;
import java.util.HashMap;
import java.util.List;
import java.util.Map;
import java.util.function.Function;
import java.util.function.Supplier;
import java.util.stream.Stream;

/// Limits the audit entries that one caller can cause on this node.
///
/// Each action has [#ENTRIES_PER_DAY], and all denied calls share as many again, so a flood takes
/// nothing from other callers or from the flooder's other actions. Further calls are counted in
/// summaries. S3 clients change buckets in bursts, and some repeat a change before every upload.
/// They get fewer entries per day and a large reserve, within which a repetition shares the earlier
/// entry and costs nothing. Grants and bypasses have their own budgets. Confined to one event loop.
final class AuditLimiter {
  static final int ENTRIES_PER_DAY = 200;
  static final int S3_CHANGES_PER_DAY = 20;
  static final int RESERVE_ENTRIES = 10_000;

  private static final int RESERVE_DAYS = 30;
  private static final int TARGET_BYTES_PER_ENTRY = 256;
  private static final int MAX_DETAILED_SUMMARIES = 20;
  private static final int MAX_BUDGETS = 20_000;

  private record Key(String user, String credentialId, String purpose) {}

  private static final class Budget {
    final Map<String, Summary> summaries = new HashMap<>();
    long endNanos;
    int used;
  }

  /// Shows the latest of its calls, under the id of the first.
  private static final class Summary implements Supplier<AuditEntry> {
    final AuditEntry first;
    AuditEntry last;
    long calls;

    Summary(AuditEntry first) {
      this.first = first;
      last = first;
    }

    @Override
    public AuditEntry get() {
      var since = first.time().truncatedTo(ChronoUnit.SECONDS);
      return new AuditEntry(
          first.id(),
          last.time(),
          last.node(),
          last.user(),
          last.credentialId(),
          last.protocol(),
          last.client(),
          last.action(),
          "calls=%s since=%s last: %s".formatted(calls, since, last.target()),
          last.outcome());
    }
  }

  private final RuntimeEnvironment env;
  private final DelayedBatchWriter<AuditEntry> writer;
  private final Cache<Key, Budget> budgets =
      Caffeine.newBuilder().maximumSize(MAX_BUDGETS).executor(Runnable::run).build();

  /// The reserves that running changes were charged to, by the id of their entry.
  private final Map<String, Budget> charged = new HashMap<>();

  AuditLimiter(RuntimeEnvironment env, Function<List<AuditEntry>, Future<?>> store) {
    this.env = env;
    writer = new DelayedBatchWriter<>(env, store);
  }

  Future<EmptyResponse> admit(AuditEntry entry) {
    boolean s3 = entry.protocol().equals("s3");
    boolean unlimited = entry.outcome() == null;
    boolean hasReserve = s3 && FailureCode.RATE_LIMIT_EXCEEDED.name().equals(entry.outcome());
    boolean denied = FailureCode.FORBIDDEN.name().equals(entry.outcome());
    int limit = hasReserve ? S3_CHANGES_PER_DAY : ENTRIES_PER_DAY;
    var fields = Stream.of(" access=public", " access=shared", " bypass_governance=");
    var purpose = entry.action() + fields.filter(entry.target()::contains).findFirst().orElse("");
    var budget = budgetOf(entry, denied ? "denied" : purpose, 1);
    var reserve = budgetOf(entry, "reserve", RESERVE_DAYS);
    if (budget.used < limit || (unlimited && !s3)) {
      budget.used += costOf(entry);
    } else if (unlimited || (hasReserve && reserve.used < RESERVE_ENTRIES)) {
      reserve.used++;
      charged.put(entry.id(), reserve);
    } else {
      summarize(budget.summaries, entry);
      var retry = Long.toString(Duration.ofNanos(budget.endNanos - env.nanos()).toSeconds() + 1);
      return Future.failedFuture(
          new KintsugiException(
              FailureCode.RATE_LIMIT_EXCEEDED,
              "This caller has used up today's audit entries for " + entry.action(),
              Map.of("limit", Integer.toString(limit), "window", "1d", "retry_after", retry)));
    }
    return Future.succeededFuture(new EmptyResponse());
  }

  /// Stores an entry, and corrects the one entry that its reserve was charged in advance.
  Future<EmptyResponse> record(AuditEntry entry, AuditRepository repository) {
    var reserve = entry.outcome() == null ? null : charged.remove(entry.id());
    var stored =
        reserve == null
            ? repository.record(entry)
            : repository
                .merge(entry)
                .onSuccess(same -> reserve.used += same ? -1 : costOf(entry) - 1);
    return stored.map(new EmptyResponse());
  }

  /// The S3 keys of a user share their budgets, because users can create keys for themselves.
  private Budget budgetOf(AuditEntry entry, String purpose, int days) {
    boolean shared = entry.protocol().equals("s3") && !entry.user().equals(Principal.ADMIN_USER);
    var key = new Key(entry.user(), shared ? "" : entry.credentialId(), purpose);
    var budget = budgets.getIfPresent(key);
    if (budget == null || env.nanos() - budget.endNanos >= 0) {
      budget = new Budget();
      budget.endNanos = env.nanos() + Duration.ofDays(days).toNanos();
      budgets.put(key, budget);
    }
    return budget;
  }

  private static int costOf(AuditEntry entry) {
    return 1 + (entry.target().getBytes(StandardCharsets.UTF_8).length / TARGET_BYTES_PER_ENTRY);
  }

  /// The first summaries keep credentials, outcomes and buckets apart.
  private void summarize(Map<String, Summary> summaries, AuditEntry entry) {
    var bucket = entry.target().substring(0, entry.target().indexOf('/', 1) + 1);
    var subject = entry.action() + " " + entry.credentialId() + " " + entry.outcome() + bucket;
    boolean fits = summaries.size() < MAX_DETAILED_SUMMARIES || summaries.containsKey(subject);
    var summary =
        summaries.computeIfAbsent(fits ? subject : entry.action(), _ -> new Summary(entry));
    summary.last = entry;
    summary.calls++;
    writer.storeLater(summary);
  }
}
