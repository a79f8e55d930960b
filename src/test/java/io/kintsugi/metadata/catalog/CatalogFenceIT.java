package io.kintsugi.metadata.catalog;

import static io.kintsugi.contract.catalog.CatalogContract.CLOSE_SESSION;
import static io.kintsugi.contract.catalog.CatalogJournalContract.GET_JOURNAL_STATE;
import static io.kintsugi.contract.catalog.CatalogJournalContract.SET_FENCE;
import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.catchThrowable;

import io.kintsugi.contract.ContractReflection;
import io.kintsugi.contract.catalog.CatalogContract.CloseSession;
import io.kintsugi.contract.catalog.CatalogJournalContract.GetJournalState;
import io.kintsugi.contract.catalog.CatalogJournalContract.SetFence;
import io.kintsugi.contract.catalog.FenceCode;
import io.kintsugi.core.FailureCode;
import io.kintsugi.core.KintsugiException;
import io.kintsugi.core.bus.RpcMethod;
import io.kintsugi.testing.ExpectedErrors;
import java.util.ArrayList;
import java.util.List;
import java.util.Random;
import org.junit.jupiter.api.Test;

/// Checks which methods a fenced catalog still serves.
@ExpectedErrors("During fencedCatalogServesOnlyTheListedMethods")
class CatalogFenceIT {
  private static final SetFence FENCE = new SetFence(FenceCode.BEHIND, "it was restored", null);

  /// A method belongs here only if it appends nothing to the change log, except as part of a
  /// rebuild, and if no caller deletes or serves data because of its response.
  private static final List<String> SERVED_WHILE_FENCED =
      List.of(
          // The journal compares the catalog with the origins, and rebuilds it.
          "GET_JOURNAL_STATE",
          "READ_CHANGES",
          "SET_FENCE",
          "BEGIN_REBUILD",
          "LOAD_SNAPSHOT",
          "REPLAY_CHANGES",
          "RESTORE_TABLES",
          "FIND_UNKNOWN_WRITES",
          "FIND_UNKNOWN_VERSIONS",
          "COUNT_UNREADABLE",
          "FIND_PACKS_WITH_GAPS",
          "IMPORT_VERSION",
          "FINISH_REBUILD",
          // Nodes must start and elect the one that runs the journal. None of this is journaled.
          "ACQUIRE_LEASE",
          "ACQUIRE_PERMANENT_LEASE",
          "RELEASE_LEASE",
          "CHECK_LEASE_EPOCH",
          "RENEW_NODE",
          "CORRECT_TIMES",
          "CHECK_CLOCK",
          "LIST_NODE_ROWS",
          // Waits for the comparison with the journal, and does nothing unless the fence is lifted.
          "UPGRADE_DIGESTS",
          // A removal that has started ends.
          "END_UNFENCED_REMOVAL",
          // Downloads that have started continue.
          "HOLD_DATA",
          // Origins must start before their journals can be read.
          "GET_CLUSTER",
          "LIST_ORIGIN_ROWS",
          "LIST_DEFINITIONS",
          "LIST_RECORDED_ORIGINS",
          "GET_TLS_IDENTITY",
          "SWAP_KEY_RING",
          "LIST_STORAGE_CLASSES",
          "LIST_DRAINS",
          "LIST_ORIGIN_OWNERS",
          "CLAIM_ORIGINS",
          "LIST_DISK_MOVES",
          "MOVE_DISK",
          "GET_HEALTH_OVERRIDE",
          "SAVE_HEALTH_OVERRIDE",
          "GET_FILE_ROOT",
          "SAVE_FILE_ROOT",
          // Settings are needed at startup, and are read again when the fence is lifted.
          "LIST_POLICY_ROWS",
          // Users can be listed while the catalog is fenced. Writes read the limits themselves.
          "LIST_USER_QUOTAS",
          // Reports for the operator. The journal has no newer version of these tables.
          "FIND_SCAN",
          "LIST_SCANS",
          "LIST_ISSUES",
          "LIST_UNCONFIGURED_ORIGINS",
          "FIND_HEAL_REQUEST",
          "LIST_HEAL_REQUESTS",
          "LIST_HEAL_TASKS",
          "GET_HEAL_QUEUE");

  @Test
  void fencedCatalogServesOnlyTheListedMethods() throws IllegalAccessException {
    var served = new ArrayList<String>();
    try (var catalog = new CatalogFixture()) {
      for (var field : ContractReflection.addressFields()) {
        if (field.get(null) instanceof RpcMethod<?, ?> method
            && method.address().startsWith("catalog.")) {
          catalog.call(SET_FENCE, FENCE);
          if (!isRejectedByFence(catalog, method)) {
            served.add(field.getName());
          }
        }
      }
    }
    assertThat(served)
        .as("The methods that ignore the fence. Give a new one another FenceMode, or list it")
        .containsExactlyInAnyOrderElementsOf(SERVED_WHILE_FENCED);
  }

  /// The request is random, so a method that passes the fence usually fails for another reason.
  private static <Q extends Record> boolean isRejectedByFence(
      CatalogFixture catalog, RpcMethod<Q, ?> method) {
    var type = method.requestType();
    var request = type.cast(ContractReflection.randomValue(type, new Random(1)));
    return catchThrowable(() -> catalog.call(method, request)) instanceof KintsugiException failure
        && failure.is(FailureCode.UNAVAILABLE)
        && FENCE.code().label().equals(failure.detail("code"));
  }

  /// The journal already has another change under the next number, which a rebuild would skip.
  @Test
  void writerThatStopsDoesNotExtendTheChangeLogOfAnOutdatedCatalog() {
    try (var catalog = new CatalogFixture()) {
      var session = catalog.openSession();
      catalog.call(SET_FENCE, FENCE);
      long seq = catalog.call(GET_JOURNAL_STATE, new GetJournalState()).seq();

      CatalogFixture.await(
          catalog.bus.request(CLOSE_SESSION, new CloseSession(session)).otherwiseEmpty());

      assertThat(catalog.call(GET_JOURNAL_STATE, new GetJournalState()).seq()).isEqualTo(seq);
    }
  }
}
