package io.kintsugi.tool.cli.command.status;

import com.fasterxml.jackson.databind.JsonNode;
import io.kintsugi.tool.cli.output.TextTable;
import io.kintsugi.tool.cli.output.UnitFormat;
import java.time.Duration;
import java.util.function.Function;

/// The storage classes in `kintsugi status`.
final class StorageClassTable {
  /// A forecast ends here.
  private static final long HORIZON_DAYS = 365;

  private StorageClassTable() {}

  static TextTable of(JsonNode classes) {
    return TextTable.of(classes)
        .column("STORAGE CLASS", "name")
        .column("LAYOUT", "layout")
        .column("STORED", ifKnown(contents -> UnitFormat.bytes(contents.path("bytes").asLong())))
        .column("ROOM", StorageClassTable::describeRoom)
        .column("FULL IN", StorageClassTable::describeForecast)
        .column("SURVIVES", ifKnown(StatusCommand::describeLosses))
        .column("WAITING TO MOVE IN", ifKnown(StorageClassTable::describeWaiting));
  }

  private static Function<JsonNode, String> ifKnown(Function<JsonNode, String> describe) {
    return row -> row.hasNonNull("contents") ? describe.apply(row.path("contents")) : "unknown";
  }

  private static String describeRoom(JsonNode row) {
    var usable = row.path("usable_bytes");
    long capacityBytes = row.path("capacity_bytes").asLong();
    if (!usable.isNumber()) {
      return "no known limit";
    }
    return capacityBytes == 0
        ? "too few origins"
        : "%s (%d%% full)"
            .formatted(
                UnitFormat.bytes(usable.asLong()),
                StatusCommand.percentFull(usable, capacityBytes));
  }

  private static String describeForecast(JsonNode row) {
    if (row.hasNonNull("overflow")) {
      return "overflows into " + row.at("/overflow/storage_class").asText();
    }
    if (!row.hasNonNull("full_in_seconds")) {
      return "no forecast yet";
    }
    long days = Duration.ofSeconds(row.path("full_in_seconds").asLong()).toDays();
    if (days >= HORIZON_DAYS) {
      return "over a year";
    }
    return days == 0 ? "under a day" : UnitFormat.count(days, "day");
  }

  private static String describeWaiting(JsonNode contents) {
    long objects = contents.path("waiting_objects").asLong();
    return objects == 0
        ? "-"
        : "%s (%s): %s"
            .formatted(
                UnitFormat.count(objects, "version"),
                UnitFormat.bytes(contents.path("waiting_bytes").asLong()),
                contents.path("wait_reason").asText());
  }
}
