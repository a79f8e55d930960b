package io.kintsugi.metadata.backup;

import io.kintsugi.contract.analytics.AnalyticsContract;
import io.kintsugi.contract.analytics.AnalyticsContract.ExportHistory;
import io.kintsugi.contract.analytics.AnalyticsContract.PartitionHistory;
import io.kintsugi.core.RuntimeEnvironment;
import io.kintsugi.core.bus.InlineBytes;
import io.kintsugi.metadata.backup.BackupArchive.SchemaDump;
import io.kintsugi.metadata.backup.BackupArchive.TableDump;
import io.vertx.core.Future;
import io.vertx.core.json.JsonArray;
import io.vertx.core.json.JsonObject;
import java.util.List;
import java.util.stream.IntStream;

/// Converts between the data in analytics and its schema in a backup, which has one table per
/// partition of the history, or one for a page of user metrics.
final class HistoryBackup {
  static final String FEATURE = "analytics";
  static final int VERSION = 1;

  private final RuntimeEnvironment env;

  HistoryBackup(RuntimeEnvironment env) {
    this.env = env;
  }

  Future<SchemaDump> export() {
    var parts =
        IntStream.range(0, AnalyticsContract.PARTITIONS)
            .mapToObj(
                i -> env.bus().request(AnalyticsContract.EXPORT_HISTORY, new ExportHistory(i)))
            .toList();
    return Future.all(parts)
        .compose(_ ->
            env.compute(() ->
                new SchemaDump(
                    FEATURE,
                    VERSION,
                    parts.stream().map(part -> encode("history_", part.result())).toList())));
  }

  static SchemaDump ofUserMetrics(PartitionHistory page) {
    return new SchemaDump(FEATURE, VERSION, List.of(encode("samples_", page)));
  }

  void restore(SchemaDump dump) {
    var parts =
        env.compute(() -> dump.tables().stream().map(HistoryBackup::decode).toList()).await();
    var sent =
        parts.stream().map(part -> env.bus().request(AnalyticsContract.RESTORE_HISTORY, part));
    Future.join(sent.toList()).await();
  }

  private static TableDump encode(String prefix, PartitionHistory part) {
    var row =
        new JsonObject()
            .put("partition", part.partition())
            .put("content", part.content().toByteArray());
    return new TableDump(prefix + part.partition(), part.rows(), JsonArray.of(row).encode());
  }

  private static PartitionHistory decode(TableDump table) {
    var row = new JsonArray(table.json()).getJsonObject(0);
    return new PartitionHistory(
        row.getInteger("partition"), table.rows(), InlineBytes.of(row.getBinary("content")));
  }
}
