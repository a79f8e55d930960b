package io.kintsugi.federation.read;

import io.kintsugi.contract.TreeContract.ReadEntry;
import io.kintsugi.core.FailureCode;
import io.kintsugi.core.KintsugiException;
import io.kintsugi.core.Pure;

/// Resolves a requested byte range against the size of a file.
@Pure
public final class FileRangeResolver {
  public record Slice(long offset, long lengthBytes) {}

  private FileRangeResolver() {}

  /// Fails with INVALID_RANGE if the range is unsatisfiable, or INVALID_REQUEST if it is malformed.
  public static Slice resolve(ReadEntry request, long sizeBytes) {
    var first = request.first();
    var last = request.last();
    var suffix = request.suffixBytes();
    if (suffix != null) {
      if (first != null || last != null || suffix < 0) {
        throw malformed("A suffix range must be non-negative and cannot have offsets");
      }
      long length = Math.min(suffix, sizeBytes);
      return slice(sizeBytes - length, length, sizeBytes);
    }
    if (first == null) {
      if (last != null) {
        throw malformed("The range has an end but no start");
      }
      return new Slice(0, sizeBytes);
    }
    if (first < 0 || (last != null && last < first)) {
      throw malformed("The range start is negative or after its end");
    }
    long end = last == null ? sizeBytes : Math.min(last, sizeBytes - 1) + 1;
    return slice(first, end - first, sizeBytes);
  }

  private static Slice slice(long offset, long lengthBytes, long sizeBytes) {
    if (lengthBytes <= 0) {
      throw KintsugiException.of(
          FailureCode.INVALID_RANGE,
          "The range is outside the file",
          "size",
          Long.toString(sizeBytes));
    }
    return new Slice(offset, lengthBytes);
  }

  private static KintsugiException malformed(String reason) {
    return KintsugiException.of(FailureCode.INVALID_REQUEST, reason);
  }
}
