package io.kintsugi.metadata.access;

import static java.nio.charset.StandardCharsets.ISO_8859_1;
import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.assertThatThrownBy;

import io.kintsugi.core.FailureCode;
import io.kintsugi.core.KintsugiException;
import java.util.Arrays;
import java.util.List;
import java.util.StringJoiner;
import java.util.stream.IntStream;
import org.junit.jupiter.api.Test;

class MinioIamArchiveTest {
  private static final String USERS = "iam-assets/users.json";

  private static byte[] with(String entry, String content) {
    var files = MinioIamFixture.files();
    files.put(entry, content);
    return MinioIamFixture.zip(files);
  }

  private static void assertRefused(byte[] archive, String reason) {
    assertThatThrownBy(() -> MinioIamArchive.read(archive))
        .isInstanceOfSatisfying(
            KintsugiException.class, e -> assertThat(e.is(FailureCode.INVALID_REQUEST)).isTrue())
        .hasMessageContaining(reason)
        .hasMessageNotContaining("hunter2")
        .hasNoCause();
  }

  @Test
  void hostileJsonIsRefusedWithoutBeingQuoted() {
    assertRefused(with(USERS, " ".repeat(MinioIamArchive.MAX_INFLATED_BYTES)), "more than 8 MiB");
    assertRefused(with(USERS, "[".repeat(100_000)), "too deeply");
    assertRefused(with(USERS, "{\"a\":{\"b\":[" + "0,".repeat(300_000) + "0]}}"), "too many");
    assertRefused(with(USERS, "{\"a\":{\"secretKey\":hunter2}}"), "not valid JSON");
    assertRefused(with(USERS, "{\"a\":{},\"a\":{}}"), "repeats a name");
    assertRefused(with(USERS, "[]"), "does not map names");
    assertRefused(with(USERS, ""), "does not map names");
    var many = new StringJoiner(",", "{", "}");
    IntStream.rangeClosed(0, MinioIamArchive.MAX_ITEMS_PER_FILE)
        .forEach(i -> many.add("\"u" + i + "\":{}"));
    assertRefused(with(USERS, many.toString()), "more than 5000 items");
  }

  @Test
  void unexpectedRepeatedAndMissingEntriesAreRefused() {
    for (var entry :
        List.of("../hunter2", "/" + USERS, "iam-assets/../" + USERS, "iam-assets/x.json")) {
      assertRefused(with(entry, "{}"), "not one of the files");
    }
    var twice =
        new String(with("iam-assets/usert.json", "{}"), ISO_8859_1).replace("usert", "users");
    assertRefused(twice.getBytes(ISO_8859_1), "twice");
    var files = MinioIamFixture.files();
    files.remove("iam-assets/group_mappings.json");
    assertRefused(MinioIamFixture.zip(files), "lacks iam-assets/group_mappings.json");
  }

  @Test
  void archiveThatIsCutOffAnywhereIsRefused() {
    var archive = MinioIamFixture.zip(MinioIamFixture.files());
    assertThat(MinioIamArchive.read(archive).users()).hasSize(6);
    for (int length = 0; length < archive.length; length += 37) {
      assertRefused(Arrays.copyOf(archive, length), "Cannot import the archive");
    }
  }
}
