package io.kintsugi.cli.output;

import com.fasterxml.jackson.databind.JsonNode;
import io.kintsugi.cli.CliException;
import io.kintsugi.cli.KintsugiCli;
import java.io.IOException;
import java.nio.file.Files;
import java.nio.file.Path;

/// Follows an origin until it is empty.
public final class DrainProgressPoller {
  private DrainProgressPoller() {}

  /// The last state of a drain; it is paused, called off, or done.
  public static JsonNode drained(KintsugiCli root, String path) {
    var bar = new ProgressBar(root.json() ? root.err() : root.out(), "drain");
    while (true) {
      var state = root.api().get(path);
      long left = state.path("segments_left").asLong();
      long moved = state.path("moved").asLong();
      var word = state.path("state").asText();
      bar.show(
          left < 0 ? 0 : left + moved == 0 ? 1 : (double) moved / (left + moved),
          left < 0
              ? "%s, %d segments moved, the rest is being counted".formatted(word, moved)
              : "%s, %d segments and %s left"
                  .formatted(word, left, UnitFormat.bytes(state.path("bytes_left").asLong())));
      if (!word.equals("running")) {
        bar.end();
        return state;
      }
      TaskPoller.pause();
    }
  }

  /// A credential is never an argument: others can read those.
  public static String secret(Path file) {
    try {
      return Files.readString(file).strip();
    } catch (IOException e) {
      throw new CliException("USAGE", "cannot read " + file + ": " + e.getMessage(), e);
    }
  }
}
