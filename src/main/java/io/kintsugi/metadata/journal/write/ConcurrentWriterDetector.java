package io.kintsugi.metadata.journal.write;

import io.kintsugi.contract.origin.OriginContract.OriginState;
import io.kintsugi.contract.origin.OriginJournalContract.JournalFile;
import io.kintsugi.core.RuntimeEnvironment;
import io.kintsugi.core.format.JournalFileName;
import io.kintsugi.metadata.journal.JournalRequests;
import io.vertx.core.Future;
import java.time.Duration;
import java.time.Instant;
import java.util.Collection;
import java.util.HashMap;
import java.util.HashSet;
import java.util.Map;
import java.util.Set;
import java.util.TreeSet;
import java.util.stream.Collectors;

/// Detects another process writing journal files to the same origins. A node running on a copy of
/// this catalog would treat this node's new shards as orphans.
public final class ConcurrentWriterDetector {
  /// Far less than the day for which the other node would spare an orphan.
  private static final Duration BILLED_CHECK_INTERVAL = Duration.ofHours(1);

  private final RuntimeEnvironment env;
  private final long instanceId;

  /// Sizes of other processes' journal files, by origin id. Omits origins whose last listing
  /// failed.
  private final Map<String, Map<String, Long>> foreignFileSizes = new HashMap<>();

  /// Origins with foreign writes that have not been compared with the catalog yet.
  private final Set<String> unacknowledged = new HashSet<>();

  /// When each origin that bills requests is to be listed again.
  private final Map<String, Instant> nextChecks = new HashMap<>();

  private boolean checking;

  public ConcurrentWriterDetector(RuntimeEnvironment env, long instanceId) {
    this.env = env;
    this.instanceId = instanceId;
  }

  /// Returns the reachable origins with foreign writes since the last [#acknowledge].
  public Future<Set<String>> check() {
    if (checking) {
      return Future.succeededFuture(Set.of());
    }
    checking = true;
    var changedOrigins = new TreeSet<String>();
    return JournalRequests.listOrigins(env)
        .compose(origins ->
            Future.join(
                origins.stream()
                    .filter(this::takeTurn)
                    .map(o -> check(o.id(), changedOrigins))
                    .toList()))
        .<Set<String>>map(changedOrigins)
        .onComplete(_ -> checking = false);
  }

  /// Returns whether to list the origin now, and if so schedules its next turn.
  private boolean takeTurn(OriginState origin) {
    if (!origin.billsRequests() || unacknowledged.contains(origin.id())) {
      return true;
    }
    var now = env.monotonicNow();
    if (!origin.online() || now.isBefore(nextChecks.getOrDefault(origin.id(), Instant.MIN))) {
      return false;
    }
    nextChecks.put(origin.id(), now.plus(BILLED_CHECK_INTERVAL));
    return true;
  }

  private Future<?> check(String originId, Set<String> changedOrigins) {
    return JournalRequests.listFiles(env, originId)
        .map(files -> {
          var current =
              files.files().stream()
                  .filter(file -> !isOwnFile(file))
                  .collect(Collectors.toMap(JournalFile::name, JournalFile::sizeBytes));
          var before = foreignFileSizes.put(originId, current);
          if (before != null && !before.entrySet().containsAll(current.entrySet())) {
            unacknowledged.add(originId);
          }
          return unacknowledged.contains(originId) && changedOrigins.add(originId);
        })
        .otherwise(_ -> {
          foreignFileSizes.remove(originId);
          return false;
        });
  }

  /// Marks the foreign writes on these origins as compared.
  public void acknowledge(Collection<String> originIds) {
    unacknowledged.removeAll(originIds);
  }

  private boolean isOwnFile(JournalFile file) {
    return JournalFileName.parse(file.name())
        .map(name -> name.instanceId() == instanceId)
        .orElse(true);
  }
}
