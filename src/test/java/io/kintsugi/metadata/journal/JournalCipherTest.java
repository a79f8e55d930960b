package io.kintsugi.metadata.journal;

import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.assertThatIllegalArgumentException;

import io.kintsugi.contract.catalog.CatalogJournalContract.Change;
import io.kintsugi.contract.catalog.CatalogJournalContract.SnapshotRow;
import io.kintsugi.core.format.ClusterKey;
import io.kintsugi.core.format.KeyRing;
import java.time.Instant;
import java.util.List;
import org.junit.jupiter.api.Test;

class JournalCipherTest {
  private static final KeyRing KEYS = KeyRing.of(ClusterKey.parse("ab".repeat(32)));
  private static final String BODY = "{\"name\":\"confidential\"}";

  private final JournalCipher cipher = new JournalCipher(KEYS, "cluster");

  @Test
  void encryptsOnlyRowChangesAndBindsThemToClusterAndSequenceNumber() {
    var changes =
        List.of(
            new Change(1, "row-changed", Instant.EPOCH, BODY),
            new Change(2, "object-deleted", Instant.EPOCH, BODY));
    var stored = cipher.encryptChanges(changes);

    assertThat(stored.getFirst().bodyJson()).doesNotContain("confidential");
    assertThat(stored.getLast()).isEqualTo(changes.getLast());
    assertThat(cipher.decryptChanges(stored)).isEqualTo(changes);
    var moved = new Change(3, "row-changed", Instant.EPOCH, stored.getFirst().bodyJson());
    assertThatIllegalArgumentException().isThrownBy(() -> cipher.decryptChanges(List.of(moved)));
    assertThatIllegalArgumentException()
        .isThrownBy(() -> new JournalCipher(KEYS, "other").decryptChanges(stored));
  }

  @Test
  void encryptsOnlyJournaledRowsAndBindsThemToTheirSnapshot() {
    var rows = List.of(new SnapshotRow("journaled_row", BODY), new SnapshotRow("object", BODY));
    var stored = cipher.encryptRows(7, rows);

    assertThat(stored.getFirst().rowJson()).doesNotContain("confidential");
    assertThat(stored.getLast()).isEqualTo(rows.getLast());
    assertThat(cipher.decryptRows(7, stored)).isEqualTo(rows);
    assertThatIllegalArgumentException().isThrownBy(() -> cipher.decryptRows(8, stored));
  }
}
