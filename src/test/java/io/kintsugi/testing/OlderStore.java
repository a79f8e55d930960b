package io.kintsugi.testing;

import io.kintsugi.core.changelog.JournalBodyFormat;
import io.kintsugi.core.format.ClusterKey;
import io.kintsugi.core.format.JournalFileName;
import io.kintsugi.core.format.JournalRecord;
import io.kintsugi.core.format.OriginMarker;
import java.io.IOException;
import java.nio.ByteBuffer;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.ArrayList;
import java.util.Arrays;
import java.util.HexFormat;
import java.util.List;
import java.util.zip.CRC32C;

/// Writes small imitations of what development builds stored, and shows that they stay unchanged.
public final class OlderStore {
  /// As such a build wrote it, under the key `000102..1f`.
  public static final String MARKER =
      """
      {"format":1,"cluster_id":"cluster-1","origin_id":"disk-1","incarnation":"0123456789abcdef",\
      "created":"2026-03-01T12:34:56.789Z","key_id":"e1eb5671",\
      "mac":"2af27dd3e0ef8b531edbd0c2e9c4881dc59a5076fc8fe9663e3fda1bb44476ca"}\
      """;

  /// The header of a shard without block tags.
  private static final String SHARD_HEADER =
      """
      4b5453475348524400010001020100000123456789abcdeffedcba9876543210\
      00000000000000000003ffc000000000000000000000036e0000000000000000\
      0000000000000000000000000000000000000000000000000000000000000000\
      000000000000000000000000000000000000000000000000000000004adf438b\
      """;

  private OlderStore() {}

  /// Writes an origin with a marker, a pool membership, a shard and the remains of a write test.
  public static Path writeOrigin(Path root) throws IOException {
    write(root, OriginMarker.FILE_NAME, MARKER);
    write(root, "kintsugi-write-test", "");
    Files.write(write(root, JournalFileName.MEMBERSHIP_PATH, ""), inFormat2(encodeMembership()));
    Files.write(write(root, "objects/abc/shard", ""), HexFormat.of().parseHex(SHARD_HEADER));
    return root;
  }

  private static byte[] encodeMembership() {
    var body = JournalBodyFormat.encode("cluster-1", List.of());
    return new JournalRecord(JournalRecord.Kind.MEMBERSHIP, 1, 0, 0, 0, body)
        .encode(ClusterKey.parse("07".repeat(32)));
  }

  /// Returns a copy of a journal record with format 2 and a correct checksum.
  private static byte[] inFormat2(byte[] record) {
    var copy = ByteBuffer.wrap(record.clone()).put(8, (byte) 2);
    int checksumOffset = record.length - JournalRecord.TRAILER_BYTES;
    var checksum = new CRC32C();
    checksum.update(copy.array(), 0, checksumOffset);
    return copy.putInt(checksumOffset, (int) checksum.getValue()).array();
  }

  /// Writes a data directory whose database a node would otherwise replace as damaged.
  public static Path writeDataDirectory(Path data) throws IOException {
    for (var name : List.of("node.lock", "postgres.state", "postgres/port", "postgres/data/base")) {
      write(data, name, "1\n");
    }
    writeOrigin(data.resolve("origins/disk-1"));
    return data;
  }

  private static Path write(Path root, String name, String text) throws IOException {
    var file = root.resolve(name);
    Files.createDirectories(file.getParent());
    return Files.writeString(file, text);
  }

  /// Returns the name, mode, modification time and content hash of everything in a directory.
  public static List<String> fingerprint(Path root) throws IOException {
    var lines = new ArrayList<String>();
    try (var walk = Files.walk(root)) {
      for (var path : walk.sorted().toList()) {
        lines.add(
            "%s %s %s %d"
                .formatted(
                    root.relativize(path),
                    Files.getPosixFilePermissions(path).stream().sorted().toList(),
                    Files.getLastModifiedTime(path),
                    Files.isDirectory(path) ? 0 : Arrays.hashCode(Files.readAllBytes(path))));
      }
    }
    return lines;
  }
}
