package io.kintsugi.tool.cli.output;

import com.fasterxml.jackson.databind.JsonNode;
import com.fasterxml.jackson.databind.node.ObjectNode;
import io.kintsugi.tool.cli.support.CliException;
import java.util.function.LongFunction;
import org.jspecify.annotations.Nullable;

/// Converts the quotas of buckets and users from options and to table cells.
public final class QuotaFormat {
  private QuotaFormat() {}

  public static void putSize(ObjectNode body, @Nullable String size) {
    if (size != null) {
      body.withObjectProperty("quota").put("max_bytes", size);
    }
  }

  public static void putCount(ObjectNode body, String field, @Nullable String count) {
    if ("none".equalsIgnoreCase(count)) {
      body.withObjectProperty("quota").put(field, count);
    } else if (count != null && count.matches("\\d{1,18}")) {
      body.withObjectProperty("quota").put(field, Long.parseLong(count));
    } else if (count != null) {
      throw new CliException("USAGE", "invalid quota '" + count + "'; expected a number or 'none'");
    }
  }

  public static String formatSize(JsonNode holder) {
    var limit = holder.at("/quota/max_bytes");
    var usage = holder.path("usage");
    long adjustment = usage.path("retained_bytes").asLong() - usage.path("covered_bytes").asLong();
    long used = usage.path("bytes").asLong() + (limit.isNumber() ? adjustment : 0);
    return formatUsage(used, limit, UnitFormat::bytes);
  }

  /// Formats usage as `8.0 GB`, or as `8.0 GB of 10.0 GB (80%)` if there is a limit.
  public static String formatUsage(long used, JsonNode limit, LongFunction<String> format) {
    var text = format.apply(used);
    if (!limit.isNumber()) {
      return text;
    }
    long percent = (long) (100.0 * used / limit.asDouble());
    return text + " of " + format.apply(limit.asLong()) + " (" + percent + "%)";
  }
}
