package io.kintsugi.tool.extract;

import static org.assertj.core.api.Assertions.assertThat;

import io.kintsugi.core.JsonCodec;
import io.kintsugi.core.changelog.StoredChange;
import io.kintsugi.core.changelog.StoredSnapshotRow;
import java.time.Instant;
import java.util.List;
import org.junit.jupiter.api.Test;

class LinePrefixTest {
  @Test
  void readsWhatTheJournalWrites() {
    assertThat(readChange("{\"bucket\":\"my.photos\",\"key\":\"a\"}"))
        .containsExactly("42", "kind", "1970-01-01T00:00:00Z", "my.photos");
    var version = row("version", "{\"version_id\":\"a-b\",\"bucket_id\":7,\"key\":\"k\"}");
    assertThat(LinePrefix.TABLE.read(version)).containsExactly("version");
    assertThat(LinePrefix.VERSION.read(version)).containsExactly("a-b", "7");
    assertThat(LinePrefix.SEGMENT.read(version)).isEmpty();
    assertThat(LinePrefix.SEGMENT.read(row("segment", "{\"write_id\":\"a\",\"owner_id\":\"b\"}")))
        .containsExactly("a", "b");
  }

  @Test
  void leavesOtherSpellingsToTheDecoder() {
    assertThat(readChange("{\"key\":\"a\",\"bucket\":\"b\"}")).containsExactly("42", "kind");
    assertThat(readChange("{\"bucket\":\"b\\u0061\"}")).hasSize(3);
    assertThat(readChange("{\"bucket\":\"b\\\"a\"}")).hasSize(3);
    assertThat(LinePrefix.CHANGE.read("{\"seq\":42")).isEmpty();
  }

  private static List<String> readChange(String body) {
    var change = new StoredChange(42, "kind", Instant.EPOCH, body);
    return LinePrefix.CHANGE.read(JsonCodec.encodeToString(change));
  }

  private static String row(String table, String json) {
    return JsonCodec.encodeToString(new StoredSnapshotRow(table, json));
  }
}
