package io.kintsugi.common.checksum;

import io.kintsugi.contract.catalog.CatalogMultipartContract.CompleteUpload;
import io.kintsugi.contract.catalog.CatalogMultipartContract.PartRef;
import io.kintsugi.contract.model.checksum.BodyChecksum;
import io.kintsugi.contract.model.checksum.ChecksumAlgorithm;
import io.kintsugi.contract.model.checksum.ChecksumType;
import io.kintsugi.contract.model.checksum.ObjectChecksum;
import io.kintsugi.contract.model.object.ChecksumScheme;
import io.kintsugi.core.FailureReason;
import io.kintsugi.core.KintsugiException;
import io.kintsugi.core.Pure;
import java.math.BigInteger;
import java.util.ArrayList;
import java.util.Base64;
import java.util.List;
import java.util.function.IntFunction;
import org.jspecify.annotations.Nullable;

/// Derives the checksum of a multipart object from those of its parts, and verifies the checksums
/// in a completion request. No object data is read.
@Pure
public final class MultipartChecksum {
  private MultipartChecksum() {}

  /// Returns the checksum of the object, or null if neither the upload nor the request names an
  /// algorithm. Throws the failures that are documented on [CompleteUpload].
  ///
  /// @param declared the scheme that the upload was created with
  /// @param storedParts returns the checksum of a part by its number
  public static @Nullable ObjectChecksum resolve(
      CompleteUpload request,
      @Nullable ChecksumScheme declared,
      IntFunction<@Nullable BodyChecksum> storedParts) {
    for (var ref : request.parts()) {
      verifyPart(ref, declared, BodyChecksum.checksumOf(storedParts.apply(ref.number())));
    }
    var scheme = declared == null ? impliedScheme(request) : declared;
    if (scheme == null) {
      return null;
    }
    var parts = new ArrayList<BodyChecksum>();
    for (var ref : request.parts()) {
      var part = storedParts.apply(ref.number());
      if (part == null || part.checksum().algorithm() != scheme.algorithm()) {
        throw KintsugiException.invalid(
            "Cannot compute the %s checksum of the object: part %d was uploaded without one."
                .formatted(scheme.algorithm(), ref.number()));
      }
      parts.add(part);
    }
    var checksum = combine(scheme, parts);
    verifyObject(request, checksum);
    return checksum;
  }

  private static void verifyPart(
      PartRef ref, @Nullable ChecksumScheme declared, @Nullable ObjectChecksum stored) {
    var claimed = ref.checksum();
    if (claimed != null && !claimed.equals(stored)) {
      throw KintsugiException.invalid(
          "Part " + ref.number() + " was uploaded with a different checksum",
          FailureReason.INVALID_PART);
    }
    if (claimed == null && declared != null && declared.type() == ChecksumType.COMPOSITE) {
      throw KintsugiException.invalid(
          ("The upload was created with a composite %s checksum, so the request must include the"
                  + " checksum of each part. It is missing for part %d.")
              .formatted(declared.algorithm(), ref.number()));
    }
  }

  /// A checksum in the request is verified even if the upload was created without an algorithm.
  private static @Nullable ChecksumScheme impliedScheme(CompleteUpload request) {
    var claimed = request.checksum();
    if (claimed == null) {
      return null;
    }
    var type = request.checksumType() == null ? claimed.type() : request.checksumType();
    if (!claimed.algorithm().supports(type)) {
      type = type == ChecksumType.COMPOSITE ? ChecksumType.FULL_OBJECT : ChecksumType.COMPOSITE;
    }
    return new ChecksumScheme(claimed.algorithm(), type);
  }

  /// Throws unless the checksum and its type in the request, if any, match those of the object.
  public static void verifyObject(CompleteUpload request, @Nullable ObjectChecksum actual) {
    var type = request.checksumType();
    if (type != null && actual != null && type != actual.type()) {
      throw mismatch(
          "The checksum type is " + type + ", but the upload has " + actual.type() + ".");
    }
    var claimed = request.checksum();
    if (claimed != null && (actual == null || !actual.matches(claimed))) {
      throw mismatch(
          "The " + claimed.algorithm() + " you specified did not match the calculated checksum.");
    }
  }

  private static ObjectChecksum combine(ChecksumScheme scheme, List<BodyChecksum> parts) {
    var algorithm = scheme.algorithm();
    var value =
        switch (scheme.type()) {
          case COMPOSITE -> encode(checksumOfChecksums(algorithm, parts)) + "-" + parts.size();
          case FULL_OBJECT -> encode(combineCrcs(algorithm, parts));
        };
    return new ObjectChecksum(algorithm, value);
  }

  private static byte[] checksumOfChecksums(ChecksumAlgorithm algorithm, List<BodyChecksum> parts) {
    var checksum = RunningChecksum.of(algorithm);
    for (var part : parts) {
      var bytes = decode(part);
      checksum.update(bytes, 0, bytes.length);
    }
    return checksum.value();
  }

  private static byte[] combineCrcs(ChecksumAlgorithm algorithm, List<BodyChecksum> parts) {
    var combiner = new CrcCombiner(algorithm);
    for (var part : parts) {
      combiner.append(new BigInteger(1, decode(part)).longValue(), part.lengthBytes());
    }
    return RunningChecksum.Crc.toBytes(combiner.value(), algorithm.widthBytes());
  }

  private static byte[] decode(BodyChecksum part) {
    return Base64.getDecoder().decode(part.checksum().value());
  }

  private static String encode(byte[] bytes) {
    return Base64.getEncoder().encodeToString(bytes);
  }

  private static KintsugiException mismatch(String text) {
    return KintsugiException.invalid(text, FailureReason.CHECKSUM_MISMATCH);
  }
}
