package io.kintsugi.common.units;

import io.kintsugi.core.Pure;
import java.math.BigDecimal;
import java.util.List;
import java.util.Locale;
import java.util.OptionalLong;
import java.util.regex.Pattern;

/// Parses sizes such as `4096`, `500GB` and `1.5 TiB`. A GB is 10^9 bytes and a GiB is 2^30.
@Pure
public final class SizeFormat {
  public static final String HINT = "must be a number of bytes or a size such as 500GB or 64MiB";

  private static final String PREFIXES = "kmgtp";
  private static final List<String> UNITS = List.of("B", "kB", "MB", "GB", "TB", "PB");
  private static final Pattern SIZE =
      Pattern.compile("(\\d{1,19})(?: ?b)?|(\\d{1,19}(?:\\.\\d{1,9})?) ?([kmgtp])(i?)b");

  private SizeFormat() {}

  public static String format(long bytes) {
    double value = (double) bytes;
    int unit = 0;
    while (value >= 1000 && unit < UNITS.size() - 1) {
      value /= 1000;
      unit++;
    }
    return unit == 0 ? bytes + " B" : String.format(Locale.ROOT, "%.1f %s", value, UNITS.get(unit));
  }

  /// Rounds down to whole bytes. Returns empty on invalid syntax or overflow.
  public static OptionalLong parseBytes(String text) {
    var size = SIZE.matcher(text.toLowerCase(Locale.ROOT));
    if (!size.matches()) {
      return OptionalLong.empty();
    }
    try {
      if (size.group(1) != null) {
        return OptionalLong.of(Long.parseLong(size.group(1)));
      }
      var base = BigDecimal.valueOf(size.group(4).isEmpty() ? 1000 : 1024);
      var unit = base.pow(PREFIXES.indexOf(size.group(3)) + 1);
      return OptionalLong.of(
          new BigDecimal(size.group(2)).multiply(unit).toBigInteger().longValueExact());
    } catch (ArithmeticException | NumberFormatException _) {
      return OptionalLong.empty();
    }
  }
}
