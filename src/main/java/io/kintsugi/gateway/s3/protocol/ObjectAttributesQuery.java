package io.kintsugi.gateway.s3.protocol;

import io.kintsugi.contract.catalog.CatalogContract;
import io.kintsugi.contract.model.checksum.BodyChecksum;
import io.kintsugi.contract.model.checksum.ObjectChecksum;
import io.kintsugi.core.Pure;
import java.util.Arrays;
import java.util.List;
import java.util.Set;

/// The attributes and the page of parts that GetObjectAttributes asks for. Parts are numbered by
/// their position in the object, as in a read with `partNumber`.
@Pure
public record ObjectAttributesQuery(Set<String> names, int partNumberMarker, int maxParts) {
  private static final String HEADER = "x-amz-object-attributes";
  private static final Set<String> NAMES =
      Set.of("ETag", "Checksum", "ObjectParts", "StorageClass", "ObjectSize");
  private static final int MAX_PAGE_SIZE = 1000;

  public ObjectAttributesQuery {
    names = Set.copyOf(names);
  }

  public static ObjectAttributesQuery parse(S3RequestHead head) {
    var header = head.header(HEADER);
    if (header == null || header.isBlank()) {
      throw S3GatewayException.invalidRequest("The " + HEADER + " header is missing or empty.");
    }
    var names = Arrays.stream(header.split(",", -1)).map(String::strip).toList();
    if (!NAMES.containsAll(names)) {
      throw S3GatewayException.invalidArgument("Invalid attribute name specified.", HEADER, header);
    }
    return new ObjectAttributesQuery(
        Set.copyOf(names),
        parseCount(head, "x-amz-part-number-marker", 0),
        Math.min(MAX_PAGE_SIZE, parseCount(head, "x-amz-max-parts", MAX_PAGE_SIZE)));
  }

  private static int parseCount(S3RequestHead head, String name, int defaultValue) {
    return S3OperationParser.parseCount(name, head.header(name), defaultValue);
  }

  /// Returns the maximum number of parts in the response.
  public int partsToList() {
    return names.contains("ObjectParts") ? maxParts : 0;
  }

  /// Returns the response document.
  ///
  /// @param partChecksums those of the parts on this page, or none
  public XmlWriter toXml(CatalogContract.ObjectHead object, List<BodyChecksum> partChecksums) {
    var info = object.info();
    var xml = XmlWriter.document("GetObjectAttributesResponse");
    if (names.contains("ETag")) {
      xml.put("ETag", info.etag());
    }
    var checksum = ObjectChecksum.fromHeaders(info.headers());
    if (names.contains("Checksum") && checksum != null) {
      // Only this operation omits the part count from a composite checksum.
      xml.open("Checksum")
          .put(checksum.algorithm().element(), checksum.value().replaceFirst("-.*", ""))
          .put("ChecksumType", checksum.type())
          .close();
    }
    if (names.contains("ObjectParts") && !object.partSizes().isEmpty()) {
      writeParts(xml, object.partSizes(), partChecksums);
    }
    if (names.contains("StorageClass")) {
      xml.put("StorageClass", ObjectHeaders.storageClassOf(info));
    }
    if (names.contains("ObjectSize")) {
      xml.put("ObjectSize", info.sizeBytes());
    }
    return xml;
  }

  private void writeParts(XmlWriter xml, List<Long> sizes, List<BodyChecksum> checksums) {
    int from = Math.min(partNumberMarker, sizes.size());
    int to = Math.min(from + maxParts, sizes.size());
    xml.open("ObjectParts")
        .put("PartsCount", sizes.size())
        .put("PartNumberMarker", partNumberMarker)
        .put("NextPartNumberMarker", to)
        .put("MaxParts", maxParts)
        .put("IsTruncated", to < sizes.size() && maxParts > 0);
    for (int i = from; i < to; i++) {
      xml.open("Part").put("PartNumber", i + 1).put("Size", sizes.get(i));
      var checksum = i - from < checksums.size() ? checksums.get(i - from).checksum() : null;
      ChecksumHeaders.writePart(xml, checksum).close();
    }
    xml.close();
  }
}
