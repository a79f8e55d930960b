package io.kintsugi.metadata.journal;

import static org.assertj.core.api.Assertions.assertThat;

import io.kintsugi.contract.catalog.CatalogJournalContract.Change;
import io.kintsugi.contract.catalog.CatalogJournalContract.SnapshotRow;
import io.kintsugi.core.format.ClusterKey;
import io.kintsugi.core.format.KeyRing;
import io.vertx.core.json.JsonObject;
import java.time.Instant;
import java.util.List;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.CsvSource;

/// Tests that the journal shows no digest of the plaintext of an encrypted object.
class JournalDigestsTest {
  private final JournalCipher cipher =
      new JournalCipher(KeyRing.of(ClusterKey.parse("01".repeat(32))), "cluster");

  /// Replaces `$INFO` with the description of an encrypted object.
  private static String expand(String template) {
    return template.replace(
        "$INFO",
        """
        "etag":"DIGEST","headers":{"x-amz-checksum-crc32": "DIGEST", "x-kintsugi-data-key": "c1.A"},\
        "metadata":{"md5":"größe \\" 😀 DIGEST"},"attributes":{"import:etag":"DIGEST"}\
        """);
  }

  private static void assertHidden(String stored) {
    assertThat(stored).doesNotContain("DIGEST");
    assertThat(new JsonObject(stored).getString("key")).isEqualTo("k");
  }

  @ParameterizedTest
  @CsvSource(
      delimiter = '|',
      textBlock =
          """
          object-committed | {"key":"k","info":{$INFO},"segments":[{"ordinal":0}]}
          version-attributes-set | {"key":"k","attributes":{"import:etag":"DIGEST"},"event":{"info":{$INFO}}}
          version-attributes-set | {"key":"k","attributes":{"import:etag":"DIGEST"}}
          part-committed | {"key":"k","etag":"DIGEST","checksum":{"checksum":{"value":"DIGEST"}}}
          part-committed | {"key":"k","etag":"DIGEST","checksum":null}
          """)
  void changesHideDigests(String kind, String body) {
    var changes = List.of(new Change(7, kind, Instant.EPOCH, expand(body)));
    var stored = cipher.encryptChanges(changes);
    assertHidden(stored.getFirst().bodyJson());
    assertThat(cipher.decryptChanges(stored)).isEqualTo(changes);
  }

  @ParameterizedTest
  @CsvSource(
      delimiter = '|',
      textBlock =
          """
          version | {"key":"k",$INFO}
          upload | {"key":"k",$INFO,"part_list":"1 DIGEST","part_checksums":["DIGEST"]}
          part | {"key":"k","etag":"DIGEST","checksum":"CRC32:DIGEST:6"}
          object | {"key":"k","etag":"DIGEST"}
          """)
  void snapshotsHideDigests(String table, String row) {
    var rows = List.of(new SnapshotRow(table, expand(row)));
    var stored =
        cipher.encryptRows(7, List.of(new SnapshotRow(table, expand(row), table.equals("object"))));
    assertHidden(stored.getFirst().rowJson());
    assertThat(cipher.decryptRows(7, stored)).isEqualTo(rows);
  }

  @Test
  void plainObjectsAreStoredAsTheyAre() {
    var body = "{\"key\":\"k\",\"info\":{\"etag\":\"DIGEST\",\"headers\":{}}}";
    var changes = List.of(new Change(7, "object-committed", Instant.EPOCH, body));
    assertThat(cipher.encryptChanges(changes)).isEqualTo(changes);
  }
}
