package io.kintsugi.gateway.s3.protocol;

import io.kintsugi.contract.model.checksum.ChecksumAlgorithm;
import io.kintsugi.contract.model.checksum.ChecksumType;
import io.kintsugi.contract.model.checksum.ObjectChecksum;
import io.kintsugi.contract.model.object.ChecksumScheme;
import io.kintsugi.contract.model.object.StoredHeaders;
import io.kintsugi.core.Pure;
import java.util.Arrays;
import java.util.Base64;
import java.util.Map;
import java.util.Set;
import org.jspecify.annotations.Nullable;

/// Parses the `x-amz-checksum-*` request headers, and writes checksums to responses.
@Pure
public final class ChecksumHeaders {
  private static final String MODE = "x-amz-checksum-mode";

  /// Headers with the checksum prefix that do not contain a checksum.
  private static final Set<String> OPTIONS =
      Set.of(StoredHeaders.CHECKSUM_ALGORITHM, StoredHeaders.CHECKSUM_TYPE, MODE);

  private ChecksumHeaders() {}

  /// Returns the checksum of the request body, or null if no header has one.
  public static @Nullable ObjectChecksum parseBodyChecksum(S3RequestHead head) {
    var checksum = parseObjectChecksum(head);
    return checksum == null ? null : normalize(checksum.algorithm(), checksum.value());
  }

  /// Returns the checksum in the headers as it was sent, which may be composite, or null.
  public static @Nullable ObjectChecksum parseObjectChecksum(S3RequestHead head) {
    ObjectChecksum found = null;
    for (var header : head.headers().entrySet()) {
      var name = header.getKey();
      if (name.startsWith(StoredHeaders.CHECKSUM_PREFIX) && !OPTIONS.contains(name)) {
        if (found != null) {
          throw multipleChecksums();
        }
        found = new ObjectChecksum(algorithmOfHeader(name), header.getValue().strip());
      }
    }
    return found;
  }

  public static S3GatewayException multipleChecksums() {
    return S3GatewayException.invalidRequest(
        "Expecting a single x-amz-checksum- header. Multiple checksum types are not allowed.");
  }

  public static ChecksumAlgorithm algorithmOfHeader(String header) {
    var algorithm = ChecksumAlgorithm.fromHeader(header);
    if (algorithm == null) {
      throw S3GatewayException.invalidRequest("The checksum " + header + " is not supported.");
    }
    return algorithm;
  }

  /// Returns the checksum in canonical Base64. Throws if the text is not a value of the algorithm.
  public static ObjectChecksum normalize(ChecksumAlgorithm algorithm, String text) {
    var bytes = decodeBase64(text);
    if (bytes == null || bytes.length != algorithm.widthBytes()) {
      throw S3GatewayException.invalidRequest(
          "Value for " + algorithm.header() + " header is invalid.");
    }
    return new ObjectChecksum(algorithm, Base64.getEncoder().encodeToString(bytes));
  }

  /// Returns null if the text is malformed.
  public static byte @Nullable [] decodeBase64(String text) {
    try {
      return Base64.getDecoder().decode(text.strip());
    } catch (IllegalArgumentException e) {
      return null;
    }
  }

  /// Returns the algorithm of the checksum that the server is asked to compute, or null.
  public static @Nullable ChecksumAlgorithm parseAlgorithm(S3RequestHead head) {
    return parseEnum(head, StoredHeaders.CHECKSUM_ALGORITHM, ChecksumAlgorithm.values());
  }

  public static @Nullable ChecksumType parseType(S3RequestHead head) {
    return parseEnum(head, StoredHeaders.CHECKSUM_TYPE, ChecksumType.values());
  }

  /// Returns the checksum settings of CreateMultipartUpload, or null if it has none.
  public static @Nullable ChecksumScheme parseScheme(S3RequestHead head) {
    var algorithm = parseAlgorithm(head);
    var type = parseType(head);
    if (algorithm == null) {
      if (type != null) {
        throw S3GatewayException.invalidRequest(
            "The x-amz-checksum-type header can only be used with the x-amz-checksum-algorithm"
                + " header.");
      }
      return null;
    }
    if (type == null) {
      boolean composite = algorithm.supports(ChecksumType.COMPOSITE);
      type = composite ? ChecksumType.COMPOSITE : ChecksumType.FULL_OBJECT;
    }
    if (!algorithm.supports(type)) {
      throw S3GatewayException.invalidRequest(
          "The " + type + " checksum type cannot be used with the " + algorithm + " algorithm.");
    }
    return new ChecksumScheme(algorithm, type);
  }

  /// Returns whether a read asks for the checksum.
  public static boolean isModeEnabled(S3RequestHead head) {
    return "ENABLED".equalsIgnoreCase(head.header(MODE));
  }

  private static <E extends Enum<E>> @Nullable E parseEnum(
      S3RequestHead head, String header, E[] values) {
    var text = head.header(header);
    if (text == null || text.isEmpty()) {
      return null;
    }
    for (var value : values) {
      if (value.name().equalsIgnoreCase(text)) {
        return value;
      }
    }
    throw S3GatewayException.invalidRequest(
        "Value for " + header + " header is invalid. Use one of " + Arrays.toString(values) + ".");
  }

  /// Returns the response headers for the checksum of an object.
  public static Map<String, String> forObject(@Nullable ObjectChecksum checksum) {
    return checksum == null ? Map.of() : forResponse(checksum, checksum.type());
  }

  /// Returns the response headers for a checksum, with the type of its object's checksum.
  public static Map<String, String> forResponse(ObjectChecksum checksum, ChecksumType type) {
    return Map.of(
        checksum.algorithm().header(), checksum.value(), StoredHeaders.CHECKSUM_TYPE, type.name());
  }

  /// Adds the checksum of a part, if it has one.
  public static XmlWriter writePart(XmlWriter xml, @Nullable ObjectChecksum checksum) {
    return checksum == null ? xml : xml.put(checksum.algorithm().element(), checksum.value());
  }

  /// Adds the checksum of an object and its type, if it has one.
  public static XmlWriter writeObject(XmlWriter xml, @Nullable ObjectChecksum checksum) {
    return checksum == null ? xml : writePart(xml, checksum).put("ChecksumType", checksum.type());
  }

  /// Adds the algorithm and type of an upload, if it has them.
  public static XmlWriter writeScheme(XmlWriter xml, @Nullable ChecksumScheme scheme) {
    return scheme == null
        ? xml
        : xml.put("ChecksumAlgorithm", scheme.algorithm()).put("ChecksumType", scheme.type());
  }
}
