package io.kintsugi.node;

import io.kintsugi.contract.catalog.CatalogOriginContract;
import io.kintsugi.contract.catalog.CatalogOriginContract.ListOriginRows;
import io.kintsugi.contract.catalog.CatalogOriginContract.OriginRow;
import io.kintsugi.contract.catalog.FenceCode;
import io.kintsugi.contract.metadata.BackupContract;
import io.kintsugi.contract.metadata.BackupContract.ClusterKeyState;
import io.kintsugi.contract.metadata.BackupContract.GetClusterKeyState;
import io.kintsugi.contract.metadata.JournalContract;
import io.kintsugi.contract.metadata.JournalContract.GetJournal;
import io.kintsugi.contract.origin.OriginContract;
import io.kintsugi.contract.origin.OriginContract.ListOrigins;
import io.kintsugi.contract.origin.OriginContract.OriginState;
import io.kintsugi.contract.origin.OriginContract.Origins;
import io.kintsugi.contract.origin.OriginLifecycle;
import io.kintsugi.core.KintsugiException;
import io.kintsugi.core.bus.MessageBus;
import java.util.List;
import org.slf4j.Logger;
import org.slf4j.LoggerFactory;

/// Asks a running node for what the summary after its start shows. All methods block.
public final class NodeStatusReader {
  private static final Logger LOG = LoggerFactory.getLogger(NodeStatusReader.class);

  private NodeStatusReader() {}

  /// Returns whether the database is empty although the origins hold a store, and no rebuild has
  /// been started.
  public static boolean awaitsRecovery(MessageBus bus) {
    try {
      var journal = bus.request(JournalContract.GET_JOURNAL, new GetJournal()).await();
      return journal.state() == FenceCode.LOST && journal.rebuild() == null;
    } catch (KintsugiException e) {
      LOG.debug("Cannot read the state of the journal", e);
      return false;
    }
  }

  /// Returns the shard origins, or none if they cannot be listed.
  public static List<OriginState> listOrigins(MessageBus bus) {
    return bus.request(OriginContract.LIST_ORIGINS, new ListOrigins())
        .map(Origins::origins)
        .otherwise(List.of())
        .await();
  }

  public static boolean isKeyCopyConfirmed(MessageBus bus) {
    return bus.request(BackupContract.GET_CLUSTER_KEY_STATE, new GetClusterKeyState())
        .map(ClusterKeyState::copyConfirmed)
        .otherwise(false)
        .await();
  }

  /// Returns the number of origins that determines the layout of new buckets.
  public static int poolSize(MessageBus bus, int configured) {
    try {
      var rows = listOriginRows(bus);
      long removed = rows.stream().filter(row -> row.state() == OriginLifecycle.REMOVED).count();
      return Math.max(rows.size(), configured) - (int) removed;
    } catch (KintsugiException e) {
      LOG.debug("Cannot list origins, counting only the configured ones", e);
      return configured;
    }
  }

  static List<OriginRow> listOriginRows(MessageBus bus) {
    return bus.request(CatalogOriginContract.LIST_ORIGIN_ROWS, new ListOriginRows()).await().rows();
  }
}
