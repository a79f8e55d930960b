package io.kintsugi.metadata.access;

import io.kintsugi.common.checksum.Digests;
import java.util.List;
import java.util.Set;
import java.util.stream.Collectors;
import java.util.stream.Stream;
import org.jspecify.annotations.Nullable;

/// Recognizes the MinIO server that has written an archive, which does not name it.
///
/// MinIO records to a fraction of a second when each group and each attachment of policies was last
/// changed. Two servers can have the same users and secrets, but not the same such times. One
/// shared time therefore shows that two archives come from one server, while the lack of one shows
/// nothing.
///
/// 1.0.0-rc.3 kept no such times. The upgrade gives the keys of each of its archives a label
/// instead, so that they all follow the server that has one of them.
///
/// @param digests of a name and its time each
record IamFingerprint(Set<String> digests) {
  private static final String PREFIX = "archive:";
  private static final String BATCH_PREFIX = "batch-";

  /// The label of an archive without users, which no server could be recognized by.
  static final IamFingerprint ANY_SERVER = new IamFingerprint(Set.of("any-server"));

  private static final int MAX_STORED_DIGESTS = 16;
  private static final int DIGEST_LENGTH = 16;

  static IamFingerprint of(MinioIamArchive archive) {
    return new IamFingerprint(
        Stream.of(archive.userMappings(), archive.groups(), archive.groupMappings())
            .flatMap(file -> file.entrySet().stream())
            .map(item -> item.getKey() + " " + item.getValue().path("updatedAt").asText(""))
            .filter(text -> text.matches(".*:\\d\\d\\.\\d{4,9}\\S{1,6}"))
            .map(text -> Digests.sha256Hex(text).substring(0, DIGEST_LENGTH))
            .collect(Collectors.toUnmodifiableSet()));
  }

  /// Returns null if the column `import_source` holds something else.
  static @Nullable IamFingerprint decode(@Nullable String column) {
    return column == null || !column.startsWith(PREFIX)
        ? null
        : new IamFingerprint(Set.copyOf(List.of(column.substring(PREFIX.length()).split(",", -1))));
  }

  /// Returns a sample, which a key has as its `import_source` until it follows a server.
  String encode() {
    return digests.stream()
        .sorted()
        .limit(MAX_STORED_DIGESTS)
        .collect(Collectors.joining(",", PREFIX, ""));
  }

  boolean isLabel() {
    return digests.stream().anyMatch(digest -> digest.startsWith(BATCH_PREFIX));
  }

  boolean overlaps(IamFingerprint other) {
    return digests.stream().anyMatch(other.digests::contains);
  }
}
