package io.kintsugi.journal.write;

import io.kintsugi.contract.origin.OriginContract;
import io.kintsugi.contract.origin.OriginContract.ListOrigins;
import io.kintsugi.contract.origin.OriginJournalContract;
import io.kintsugi.contract.origin.OriginJournalContract.JournalFile;
import io.kintsugi.contract.origin.OriginJournalContract.ListJournal;
import io.kintsugi.core.RuntimeEnvironment;
import io.kintsugi.format.JournalFileName;
import io.vertx.core.Future;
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
  private final RuntimeEnvironment env;
  private final long life;

  /// Sizes of other processes' journal files, by origin id. Omits origins whose last listing
  /// failed.
  private final Map<String, Map<String, Long>> seen = new HashMap<>();

  /// Origins with foreign writes that have not been compared with the catalog yet.
  private final Set<String> unheeded = new HashSet<>();

  private boolean looking;

  public ConcurrentWriterDetector(RuntimeEnvironment env, long life) {
    this.env = env;
    this.life = life;
  }

  /// Returns the reachable origins with foreign writes since the last [#acknowledge].
  public Future<Set<String>> look() {
    if (looking) {
      return Future.succeededFuture(Set.of());
    }
    looking = true;
    var written = new TreeSet<String>();
    return env.bus()
        .request(OriginContract.LIST_ORIGINS, new ListOrigins())
        .compose(
            list -> Future.join(list.origins().stream().map(o -> look(o.id(), written)).toList()))
        .<Set<String>>map(written)
        .onComplete(_ -> looking = false);
  }

  private Future<?> look(String originId, Set<String> written) {
    return env.bus()
        .request(OriginJournalContract.LIST_JOURNAL.at(originId), new ListJournal())
        .map(files -> {
          var now =
              files.files().stream()
                  .filter(file -> !isOurs(file))
                  .collect(Collectors.toMap(JournalFile::name, JournalFile::sizeBytes));
          var before = seen.put(originId, now);
          if (before != null && !before.entrySet().containsAll(now.entrySet())) {
            unheeded.add(originId);
          }
          return unheeded.contains(originId) && written.add(originId);
        })
        .otherwise(_ -> {
          seen.remove(originId);
          return false;
        });
  }

  /// Marks the foreign writes on these origins as compared.
  public void heeded(Collection<String> originIds) {
    unheeded.removeAll(originIds);
  }

  private boolean isOurs(JournalFile file) {
    return JournalFileName.parse(file.name()).map(name -> name.life() == life).orElse(true);
  }
}
