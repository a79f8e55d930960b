package io.kintsugi.tool.extract;

import io.kintsugi.core.JsonCodec;
import java.io.BufferedReader;
import java.io.BufferedWriter;
import java.io.IOException;
import java.io.InputStreamReader;
import java.io.OutputStreamWriter;
import java.io.Writer;
import java.nio.channels.Channels;
import java.nio.charset.StandardCharsets;
import java.util.function.Predicate;

/// One of the extraction's own files, with a JSON object per line. It replaces the file of an
/// earlier run only when it is committed.
final class JsonLinesFile implements AutoCloseable {
  private final TargetDirectory target;
  private final String name;
  private final TargetDirectory.TemporaryFile file;
  private final Writer writer;

  JsonLinesFile(TargetDirectory target, String name) throws IOException {
    this.target = target;
    this.name = name;
    file = target.createTemporary();
    writer =
        new BufferedWriter(
            new OutputStreamWriter(
                Channels.newOutputStream(file.channel()), StandardCharsets.UTF_8));
  }

  void append(Record value) {
    try {
      writer.append(JsonCodec.encodeToString(value)).append('\n');
    } catch (IOException e) {
      throw target.writeFailed(e);
    }
  }

  /// Copies the entries of the earlier file that match.
  <T extends Record> void carryOver(Class<T> type, Predicate<T> filter) throws IOException {
    if (!target.hasWorkFile(name)) {
      return;
    }
    try (var reader =
        new BufferedReader(
            new InputStreamReader(
                Channels.newInputStream(target.readWorkFile(name)), StandardCharsets.UTF_8))) {
      for (var line = reader.readLine(); line != null; line = reader.readLine()) {
        try {
          if (filter.test(JsonCodec.decode(line, type))) {
            writer.append(line).append('\n');
          }
        } catch (IllegalArgumentException _) {
          // A run that selects the object writes its entry again.
        }
      }
    }
  }

  void commit() throws IOException {
    writer.flush();
    target.replaceWorkFile(file, name);
  }

  @Override
  public void close() {
    target.discard(file);
  }
}
