package io.kintsugi.metadata.journal;

import io.kintsugi.contract.catalog.CatalogJournalContract;
import io.kintsugi.contract.catalog.CatalogJournalContract.GetJournalState;
import io.kintsugi.contract.catalog.CatalogJournalContract.JournalState;
import io.kintsugi.contract.origin.OriginContract;
import io.kintsugi.contract.origin.OriginContract.CheckOrigin;
import io.kintsugi.contract.origin.OriginContract.ListOrigins;
import io.kintsugi.contract.origin.OriginContract.OriginState;
import io.kintsugi.contract.origin.OriginJournalContract;
import io.kintsugi.contract.origin.OriginJournalContract.JournalFiles;
import io.kintsugi.contract.origin.OriginJournalContract.ListJournal;
import io.kintsugi.contract.origin.OriginJournalContract.ReadJournal;
import io.kintsugi.contract.origin.OriginJournalContract.RemoveJournal;
import io.kintsugi.core.KintsugiException;
import io.kintsugi.core.RuntimeEnvironment;
import io.kintsugi.core.SequentialFutures;
import io.kintsugi.core.bus.InlineBytes;
import io.vertx.core.Future;
import java.util.ArrayList;
import java.util.List;
import org.slf4j.Logger;
import org.slf4j.LoggerFactory;

/// The requests to the catalog and the origins that several parts of the journal send.
public final class JournalRequests {
  private static final Logger LOG = LoggerFactory.getLogger(JournalRequests.class);
  private static final int MAX_FILES_PER_REMOVAL = 50;

  private JournalRequests() {}

  public static Future<JournalState> catalogState(RuntimeEnvironment env) {
    return env.bus().request(CatalogJournalContract.GET_JOURNAL_STATE, new GetJournalState());
  }

  public static Future<List<OriginState>> listOrigins(RuntimeEnvironment env) {
    return env.bus()
        .request(OriginContract.LIST_ORIGINS, new ListOrigins())
        .map(list -> list.origins());
  }

  public static Future<OriginState> checkOrigin(RuntimeEnvironment env, String originId) {
    return env.bus().request(OriginContract.CHECK_ORIGIN, new CheckOrigin(originId));
  }

  /// Probes the origins and returns their new states. One that cannot be asked keeps its old state.
  public static Future<List<OriginState>> checkOrigins(
      RuntimeEnvironment env, List<OriginState> origins) {
    var checks = new ArrayList<Future<OriginState>>();
    for (var origin : origins) {
      checks.add(
          checkOrigin(env, origin.id())
              .otherwise(cause -> {
                var error = KintsugiException.from(cause).text();
                LOG.warn("Origin check failed origin={} error={}", origin.id(), error);
                return origin;
              }));
    }
    return Future.all(checks).map(checked -> checked.list());
  }

  public static Future<JournalFiles> listFiles(RuntimeEnvironment env, String originId) {
    return env.bus().request(OriginJournalContract.LIST_JOURNAL.at(originId), new ListJournal());
  }

  /// A short result indicates the end of the file.
  public static Future<InlineBytes> readFile(
      RuntimeEnvironment env, String originId, ReadJournal request) {
    return env.bus()
        .request(OriginJournalContract.READ_JOURNAL.at(originId), request)
        .map(read -> read.bytes());
  }

  public static Future<?> removeFiles(
      RuntimeEnvironment env,
      String originId,
      String incarnation,
      List<String> files,
      String reason) {
    var call = OriginJournalContract.REMOVE_JOURNAL.at(originId);
    return SequentialFutures.forEach(
        SequentialFutures.partition(files, MAX_FILES_PER_REMOVAL),
        names -> env.bus().request(call, new RemoveJournal(incarnation, names, reason)));
  }
}
