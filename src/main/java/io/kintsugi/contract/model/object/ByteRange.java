package io.kintsugi.contract.model.object;

import io.kintsugi.core.FailureCode;
import io.kintsugi.core.KintsugiException;
import io.kintsugi.core.Pure;
import org.jspecify.annotations.Nullable;

/// A requested byte range: `first` to `last` inclusive (to the end if `last` is null), the final
/// `suffixBytes`, or everything if all three are null.
@Pure
public record ByteRange(@Nullable Long first, @Nullable Long last, @Nullable Long suffixBytes) {
  public static final ByteRange ALL = new ByteRange(null, null, null);

  /// A range resolved against the size of an object or file.
  public record Slice(long offset, long lengthBytes) {}

  public boolean hasBounds() {
    return !equals(ALL);
  }

  /// Clamps the range to the given size. Throws `INVALID_REQUEST` for inconsistent bounds, and
  /// `INVALID_RANGE` with the detail `size` if the bounds select no byte.
  public Slice resolve(long sizeBytes) {
    if (!hasBounds()) {
      return new Slice(0, sizeBytes);
    }
    long start;
    if (suffixBytes != null && suffixBytes >= 0 && first == null && last == null) {
      start = Math.max(0, sizeBytes - suffixBytes);
    } else if (suffixBytes == null
        && first != null
        && first >= 0
        && (last == null || last >= first)) {
      start = first;
    } else {
      throw KintsugiException.invalid(
          "Invalid range: specify either 0 <= start <= end or a suffix length");
    }
    if (start >= sizeBytes) {
      throw unsatisfiable(sizeBytes);
    }
    long end = last == null ? sizeBytes : Math.min(last, sizeBytes - 1) + 1;
    return new Slice(start, end - start);
  }

  /// Throws `INVALID_RANGE` if the range ends beyond the given size. Unlike a read, a copy must not
  /// be truncated.
  public void requireWithin(long sizeBytes) {
    if (last != null && last >= sizeBytes) {
      throw unsatisfiable(sizeBytes);
    }
  }

  private static KintsugiException unsatisfiable(long sizeBytes) {
    return KintsugiException.of(
        FailureCode.INVALID_RANGE,
        "The requested range is outside the object",
        "size",
        Long.toString(sizeBytes));
  }
}
