package io.kintsugi.metadata.journal.recovery;

import static org.assertj.core.api.Assertions.assertThat;

import io.kintsugi.contract.catalog.CatalogJournalContract.SnapshotRow;
import org.junit.jupiter.api.Test;

class RebuildDryRunCounterTest {
  @Test
  void estimatesManyObjectsFromASample() {
    var counter = new RebuildDryRunCounter();
    for (int i = 0; i < 250_001; i++) {
      counter.addRow(new SnapshotRow("object", "{\"bucket_id\":1,\"key\":\"k" + i + "\"}"));
    }
    assertThat(counter.counts())
        .hasEntrySatisfying("objects", n -> assertThat(n).isEven().isBetween(247_000L, 253_000L));
  }
}
