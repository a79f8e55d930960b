package io.kintsugi.cli.command;

import io.kintsugi.cli.CliException;
import org.jspecify.annotations.Nullable;
import picocli.CommandLine.Parameters;

/// The argument that names an object: `BUCKET/KEY`. A bucket name has no slash, so `BUCKET KEY` is
/// unambiguous and accepted too.
final class ObjectArgument {
  record ObjectName(String bucket, String key) {
    /// Splits `BUCKET[/KEY]`, or combines `BUCKET` and `KEY`. The key may be empty.
    static ObjectName parse(String first, @Nullable String second) {
      var parts = first.split("/", 2);
      if (parts[0].isEmpty() || (parts.length == 2 && second != null)) {
        throw invalid(second == null ? first : first + " " + second);
      }
      return new ObjectName(parts[0], second != null ? second : parts.length == 2 ? parts[1] : "");
    }

    @Override
    public String toString() {
      return bucket + "/" + key;
    }
  }

  @Parameters(index = "0", paramLabel = "BUCKET/KEY", description = "Such as photos/2026/a.jpg.")
  private String first = "";

  @Parameters(index = "1", arity = "0..1", hidden = true)
  private @Nullable String second;

  ObjectName name() {
    var name = ObjectName.parse(first, second);
    if (name.key().isEmpty()) {
      throw invalid(first);
    }
    return name;
  }

  private static CliException invalid(String text) {
    return new CliException(
        "USAGE", "expected BUCKET/KEY, such as photos/a.jpg, not '" + text + "'");
  }
}
