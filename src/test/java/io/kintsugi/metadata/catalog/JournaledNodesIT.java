package io.kintsugi.metadata.catalog;

import static io.kintsugi.contract.catalog.CatalogDirectoryContract.CLAIM_ORIGINS;
import static io.kintsugi.contract.catalog.CatalogDirectoryContract.LIST_ORIGIN_OWNERS;
import static io.kintsugi.contract.catalog.CatalogJournalContract.BEGIN_REBUILD;
import static io.kintsugi.contract.catalog.CatalogJournalContract.FINISH_REBUILD;
import static io.kintsugi.contract.catalog.CatalogJournalContract.READ_CHANGES;
import static io.kintsugi.contract.catalog.CatalogJournalContract.REPLAY_CHANGES;
import static io.kintsugi.contract.catalog.CatalogJournalContract.RESTORE_TABLES;
import static io.kintsugi.contract.catalog.CatalogJournalContract.SET_FENCE;
import static io.kintsugi.contract.catalog.CatalogNodeContract.DROP_NODE;
import static io.kintsugi.contract.catalog.CatalogNodeContract.LIST_NODE_ROWS;
import static io.kintsugi.contract.catalog.CatalogNodeContract.RECORD_NODES;
import static io.kintsugi.contract.catalog.CatalogOriginContract.SAVE_ORIGIN_ROW;
import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.tuple;

import io.kintsugi.contract.catalog.CatalogDirectoryContract.ClaimOrigins;
import io.kintsugi.contract.catalog.CatalogDirectoryContract.ListOriginOwners;
import io.kintsugi.contract.catalog.CatalogDirectoryContract.OriginOwner;
import io.kintsugi.contract.catalog.CatalogDirectoryContract.OriginReport;
import io.kintsugi.contract.catalog.CatalogJournalContract;
import io.kintsugi.contract.catalog.CatalogJournalContract.BeginRebuild;
import io.kintsugi.contract.catalog.CatalogJournalContract.Change;
import io.kintsugi.contract.catalog.CatalogJournalContract.FinishRebuild;
import io.kintsugi.contract.catalog.CatalogJournalContract.ReadChanges;
import io.kintsugi.contract.catalog.CatalogJournalContract.ReplayChanges;
import io.kintsugi.contract.catalog.CatalogJournalContract.RestoreTables;
import io.kintsugi.contract.catalog.CatalogJournalContract.SetFence;
import io.kintsugi.contract.catalog.CatalogNodeContract.DropNode;
import io.kintsugi.contract.catalog.CatalogNodeContract.ListNodeRows;
import io.kintsugi.contract.catalog.CatalogNodeContract.NodeRow;
import io.kintsugi.contract.catalog.CatalogNodeContract.RecordNodes;
import io.kintsugi.contract.catalog.CatalogOriginContract.SaveOriginRow;
import io.kintsugi.contract.catalog.FenceCode;
import io.kintsugi.contract.origin.OriginDefinition;
import io.kintsugi.contract.origin.OriginKind;
import io.kintsugi.contract.origin.OriginLifecycle;
import io.vertx.core.json.JsonObject;
import java.util.List;
import java.util.Map;
import org.junit.jupiter.api.Test;

/// Tests that the nodes of a cluster and their disks outlast the database (G1).
class JournaledNodesIT {
  private static final OriginReport DISK =
      new OriginReport(
          OriginDefinition.of("lost-a", OriginKind.LOCAL, Map.of("path", "/mnt/a")),
          0,
          "a",
          "east",
          null,
          null,
          false,
          null);

  private static void register(
      CatalogFixture catalog, String name, String address, boolean running) {
    catalog.sql(
        "INSERT INTO node VALUES ('%s', 1, 'host:/data', '%s', '1', 'ca', now(), now(), %s)"
            .formatted(name, address, running));
  }

  private static List<Change> changes(CatalogFixture catalog) {
    return catalog.call(READ_CHANGES, new ReadChanges(0, 1_000, 1 << 20)).changes();
  }

  @Test
  void rebuildListsLostNodesButNotRemovedOnesAndKeepsThoseThatRun() {
    try (var original = new CatalogFixture();
        var rebuilt = new CatalogFixture(new JsonObject().put("journal", true))) {
      List.of("lost", "moved", "removed").forEach(name -> register(original, name, "old:1", true));
      original.call(
          SAVE_ORIGIN_ROW,
          new SaveOriginRow(
              "lost-a",
              OriginKind.LOCAL,
              "/mnt/a",
              OriginLifecycle.READY,
              "0".repeat(16),
              null,
              false));
      original.call(CLAIM_ORIGINS, new ClaimOrigins("lost", null, List.of(DISK), 60_000));
      original.call(RECORD_NODES, new RecordNodes());
      original.sql("UPDATE node SET running = false WHERE name = 'removed'");
      original.call(DROP_NODE, new DropNode("removed"));
      var changes = changes(original);
      original.call(RECORD_NODES, new RecordNodes());
      assertThat(changes(original)).as("nothing has changed").isEqualTo(changes);

      register(rebuilt, "moved", "new:1", true);
      register(rebuilt, "new", "new:2", true);
      register(rebuilt, "removed", "old:1", false);
      long epoch = CatalogJournalContract.NO_EPOCH;
      rebuilt.call(BEGIN_REBUILD, new BeginRebuild(true, epoch));
      rebuilt.call(REPLAY_CHANGES, new ReplayChanges(changes, false, epoch));
      rebuilt.call(RESTORE_TABLES, new RestoreTables(epoch));
      rebuilt.call(FINISH_REBUILD, new FinishRebuild(epoch));
      rebuilt.call(SET_FENCE, new SetFence(FenceCode.READY, null, null));
      rebuilt.call(RECORD_NODES, new RecordNodes());

      assertThat(rebuilt.call(LIST_NODE_ROWS, new ListNodeRows()).rows())
          .extracting(NodeRow::name, NodeRow::address)
          .containsExactly(tuple("lost", "old:1"), tuple("moved", "new:1"), tuple("new", "new:2"));
      assertThat(rebuilt.call(LIST_ORIGIN_OWNERS, new ListOriginOwners()).owners())
          .containsExactly(new OriginOwner("lost", DISK, 0));
    }
  }
}
