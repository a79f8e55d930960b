package io.kintsugi.gateway.s3.protocol;

import io.kintsugi.core.Pure;
import java.time.Instant;
import java.util.Map;
import org.jspecify.annotations.Nullable;

/// The filter and page that ListBuckets asks for. Absent parameters are null.
///
/// @param after the last bucket of the previous page
@Pure
public record BucketListQuery(
    @Nullable String prefix,
    @Nullable String region,
    @Nullable String after,
    @Nullable Integer maxBuckets) {
  private static final int MAX_PAGE_SIZE = 10_000;

  public static BucketListQuery parse(S3RequestHead head) {
    var text = head.param("max-buckets");
    Integer max = null;
    if (text != null) {
      max = S3OperationParser.parseCount("max-buckets", text, 0);
      if (max < 1 || max > MAX_PAGE_SIZE) {
        throw S3GatewayException.invalidArgument(
            "Argument max-buckets must be an integer between 1 and " + MAX_PAGE_SIZE + ".",
            "max-buckets",
            text);
      }
    }
    var token = head.param("continuation-token");
    var after = token == null ? null : ListResponseWriter.decodeToken(token);
    return new BucketListQuery(head.param("prefix"), head.param("bucket-region"), after, max);
  }

  /// Adds the selected buckets to the response. A request without parameters is not paged.
  ///
  /// @param creationTimes the buckets that the caller may see
  public XmlWriter write(XmlWriter xml, Map<String, Instant> creationTimes, String bucketRegion) {
    boolean paged = prefix != null || region != null || after != null || maxBuckets != null;
    int max = maxBuckets != null ? maxBuckets : paged ? MAX_PAGE_SIZE : Integer.MAX_VALUE;

    var names =
        creationTimes.keySet().stream()
            .filter(name -> after == null || name.compareTo(after) > 0)
            .filter(name -> prefix == null || name.startsWith(prefix))
            .filter(_ -> region == null || region.equals(bucketRegion))
            .sorted()
            .toList();
    xml.open("Buckets");
    for (var name : names.subList(0, Math.min(max, names.size()))) {
      xml.open("Bucket")
          .put("Name", name)
          .put("CreationDate", creationTimes.get(name))
          .put("BucketRegion", paged ? bucketRegion : null)
          .close();
    }
    var next = names.size() > max ? ListResponseWriter.encodeToken(names.get(max - 1)) : null;
    return xml.close().put("ContinuationToken", next).put("Prefix", prefix);
  }
}
