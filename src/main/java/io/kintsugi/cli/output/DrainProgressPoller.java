package io.kintsugi.cli.output;

import com.fasterxml.jackson.databind.JsonNode;
import io.kintsugi.cli.CliException;
import io.kintsugi.cli.KintsugiCli;
import java.io.IOException;
import java.nio.file.Files;
import java.nio.file.Path;

/// Polls an origin's drain and shows a progress bar.
public final class DrainProgressPoller {
  private DrainProgressPoller() {}

  /// Returns the drain's state once it is finished, paused or cancelled.
  public static JsonNode await(KintsugiCli root, String path) {
    var bar = new ProgressBar(root.json() ? root.err() : root.out(), "drain");
    while (true) {
      var state = root.api().get(path);
      long left = state.path("segments_left").asLong();
      long moved = state.path("moved").asLong();
      var status = state.path("state").asText();
      bar.show(
          left < 0 ? 0 : left + moved == 0 ? 1 : (double) moved / (left + moved),
          left < 0
              ? "%s, %d segments moved, counting the remainder".formatted(status, moved)
              : "%s, %d segments and %s left"
                  .formatted(status, left, UnitFormat.bytes(state.path("bytes_left").asLong())));
      if (!status.equals("running")) {
        bar.end();
        return state;
      }
      TaskPoller.pause();
    }
  }

  public static String readSecret(Path file) {
    try {
      return Files.readString(file).strip();
    } catch (IOException e) {
      throw new CliException("USAGE", "cannot read " + file + ": " + e.getMessage(), e);
    }
  }
}
