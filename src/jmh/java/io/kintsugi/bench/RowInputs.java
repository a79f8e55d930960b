package io.kintsugi.bench;

import java.util.List;
import java.util.Locale;
import java.util.stream.IntStream;
import org.jspecify.annotations.NullMarked;

/// What a row or a data set of [EverydayBenchmark] works on.
///
/// @param count the number of operations or objects; a usual count of 1 is never varied
/// @param sizeBytes the size of each object, or 0 if the row writes none of its own
@NullMarked
record RowInputs(int count, long sizeBytes, KeyShape shape) {
  static final int KIB = 1 << 10;
  static final int MIB = 1 << 20;

  RowInputs(int count, long sizeBytes) {
    this(count, sizeBytes, KeyShape.FOLDERS);
  }

  String key(int number) {
    return shape.key(number);
  }

  List<String> keys() {
    return IntStream.range(0, count).mapToObj(this::key).toList();
  }

  String path(String bucket, int number) {
    return S3Session.path(bucket, key(number));
  }

  Payload body() {
    return Payload.random(sizeBytes);
  }

  RowInputs withCount(int other) {
    return new RowInputs(other, sizeBytes, shape);
  }

  /// Returns a quarter of the work, for warming up.
  RowInputs quarter() {
    return count > 1 ? withCount(Math.ceilDiv(count, 4)) : new RowInputs(1, sizeBytes / 4, shape);
  }

  /// Replaces `{count}` and `{size}`, and names an unusual shape of keys.
  String describe(String text) {
    var size =
        sizeBytes >= MIB
            ? String.format(Locale.ROOT, "%.1f MiB", (double) sizeBytes / MIB)
            : String.format(Locale.ROOT, "%.1f KiB", (double) sizeBytes / KIB);
    return text.replace("{count}", String.format(Locale.ROOT, "%,d", count))
            .replace("{size}", size.replace(".0 ", " "))
        + (shape == KeyShape.FOLDERS || sizeBytes == 0
            ? ""
            : "; " + shape.name().toLowerCase(Locale.ROOT) + " keys");
  }
}
