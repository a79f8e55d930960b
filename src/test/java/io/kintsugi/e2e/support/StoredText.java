package io.kintsugi.e2e.support;

import static java.nio.charset.StandardCharsets.ISO_8859_1;

import io.kintsugi.core.format.JournalRecord;
import java.io.IOException;
import java.nio.file.Files;
import java.nio.file.Path;

/// Reads a file as someone without the cluster key could, for tests that search it for secrets.
public final class StoredText {
  private StoredText() {}

  /// Returns the file's bytes, followed by the decompressed bodies of its journal records.
  public static String read(Path file) throws IOException {
    var bytes = Files.readAllBytes(file);
    var text = new StringBuilder(new String(bytes, ISO_8859_1));
    int position = 0;
    while (JournalRecord.decodeUnauthenticated(bytes, position, bytes.length)
        instanceof JournalRecord.Decoded.Ok(var record, var length)) {
      text.append(record.body());
      position += length;
    }
    return text.toString();
  }
}
