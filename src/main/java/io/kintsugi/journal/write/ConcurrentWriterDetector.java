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

/// Notices that another process writes a journal beside this one: it was started on a copy of this
/// node's catalog, and would take what is written here for litter.
public final class ConcurrentWriterDetector {
  private final RuntimeEnvironment env;
  private final long life;

  /// Sizes of what others have written, by origin; none of an origin that was silent last time.
  private final Map<String, Map<String, Long>> seen = new HashMap<>();

  /// Where they wrote, until that was compared: a look that finds nothing new takes nothing back.
  private final Set<String> unheeded = new HashSet<>();

  private boolean looking;

  public ConcurrentWriterDetector(RuntimeEnvironment env, long life) {
    this.env = env;
    this.life = life;
  }

  /// Origins that answer and on which others wrote since that was last [#heeded].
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

  /// What others wrote there was compared with the catalog.
  public void heeded(Collection<String> originIds) {
    unheeded.removeAll(originIds);
  }

  private boolean isOurs(JournalFile file) {
    return JournalFileName.parse(file.name()).map(name -> name.life() == life).orElse(true);
  }
}
