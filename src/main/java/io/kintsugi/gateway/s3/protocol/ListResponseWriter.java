package io.kintsugi.gateway.s3.protocol;

import io.kintsugi.common.authorization.BucketAccessRules;
import io.kintsugi.common.sigv4.SigV4;
import io.kintsugi.contract.catalog.CatalogContract;
import io.kintsugi.core.Pure;
import java.nio.charset.StandardCharsets;
import java.util.Base64;
import java.util.List;
import java.util.Map;
import org.jspecify.annotations.Nullable;

/// Writes the XML responses of ListObjects, ListObjectsV2 and ListObjectVersions.
@Pure
public final class ListResponseWriter {
  private ListResponseWriter() {}

  public static void writeOwner(XmlWriter xml, String element, String user) {
    xml.open(element).put("ID", user).put("DisplayName", user).close();
  }

  /// URL-encodes a key or prefix if requested. A space becomes `%20`, which all clients decode.
  public static @Nullable String encodeKey(@Nullable String value, boolean urlEncoded) {
    return value == null || !urlEncoded ? value : SigV4.uriEncode(value, true);
  }

  static String encodeToken(String after) {
    return Base64.getUrlEncoder()
        .withoutPadding()
        .encodeToString(after.getBytes(StandardCharsets.UTF_8));
  }

  public static String decodeToken(String token) {
    try {
      return S3NameValidator.rejectNul(
          new String(Base64.getUrlDecoder().decode(token), StandardCharsets.UTF_8));
    } catch (IllegalArgumentException e) {
      throw S3GatewayException.invalidArgument(
          "The continuation token provided is incorrect.", "continuation-token");
    }
  }

  public static XmlWriter writeV1(
      S3Operation.ListObjectsV1 list, CatalogContract.ObjectPage page, BucketAccessRules rules) {
    var listOptions = list.listOptions();
    boolean encoded = listOptions.urlEncoded();
    var marker = list.marker();
    var xml = startDocument("ListBucketResult", list.bucket(), listOptions);
    xml.put("Marker", encodeKey(marker == null ? "" : marker, encoded));
    xml.put("NextMarker", encodeKey(page.nextAfter(), encoded));
    xml.put("IsTruncated", page.nextAfter() != null);
    for (var object : page.objects()) {
      xml.open("Contents");
      writeObject(xml, object, encoded);
      writeOwner(xml, "Owner", rules.objectOwner(object.owner()));
      xml.close();
    }
    return writePrefixes(xml, page.commonPrefixes(), encoded);
  }

  public static XmlWriter writeV2(
      S3Operation.ListObjectsV2 list,
      CatalogContract.ObjectPage page,
      BucketAccessRules rules,
      Map<CatalogContract.ListedObject, ListedMetadata> metadata) {
    var listOptions = list.listOptions();
    boolean encoded = listOptions.urlEncoded();
    var next = page.nextAfter();
    var xml = startDocument("ListBucketResult", list.bucket(), listOptions);
    xml.put("KeyCount", page.objects().size() + page.commonPrefixes().size());
    xml.put("ContinuationToken", list.token());
    xml.put("NextContinuationToken", next == null ? null : encodeToken(next));
    xml.put("StartAfter", encodeKey(list.startAfter(), encoded));
    xml.put("IsTruncated", next != null);
    for (var object : page.objects()) {
      xml.open("Contents");
      writeObject(xml, object, encoded);
      metadata.getOrDefault(object, ListedMetadata.NONE).write(xml);
      if (list.fetchOwner()) {
        writeOwner(xml, "Owner", rules.objectOwner(object.owner()));
      }
      xml.close();
    }
    return writePrefixes(xml, page.commonPrefixes(), encoded);
  }

  public static XmlWriter writeVersions(
      S3Operation.ListObjectVersions list,
      CatalogContract.VersionPage page,
      BucketAccessRules rules,
      Map<CatalogContract.ListedVersion, ListedMetadata> metadata) {
    var listOptions = list.listOptions();
    boolean encoded = listOptions.urlEncoded();
    var marker = list.keyMarker();
    var versionMarker = list.versionMarker();
    var next = page.nextKey();
    var xml = startDocument("ListVersionsResult", list.bucket(), listOptions);
    xml.put("KeyMarker", encodeKey(marker == null ? "" : marker, encoded));
    xml.put("VersionIdMarker", versionMarker == null ? "" : versionMarker);
    xml.put("NextKeyMarker", encodeKey(next, encoded));
    xml.put("NextVersionIdMarker", page.nextVersion());
    xml.put("IsTruncated", next != null);
    for (var version : page.versions()) {
      xml.open(version.deleteMarker() ? "DeleteMarker" : "Version")
          .put("Key", encodeKey(version.key(), encoded))
          .put("VersionId", version.publicId())
          .put("IsLatest", version.latest())
          .put("LastModified", version.created());
      if (!version.deleteMarker()) {
        xml.put("ETag", ObjectHeaders.quote(version.etag()))
            .put("Size", version.sizeBytes())
            .put("StorageClass", ObjectHeaders.storageClass(version.storageClass()));
        metadata.getOrDefault(version, ListedMetadata.NONE).write(xml);
      }
      writeOwner(xml, "Owner", rules.objectOwner(version.owner()));
      xml.close();
    }
    return writePrefixes(xml, page.commonPrefixes(), encoded);
  }

  private static XmlWriter startDocument(
      String root, String bucket, S3Operation.ListOptions listOptions) {
    boolean encoded = listOptions.urlEncoded();
    return XmlWriter.document(root)
        .put("Name", bucket)
        .put("Prefix", encodeKey(listOptions.prefix(), encoded))
        .put("Delimiter", encodeKey(listOptions.delimiter(), encoded))
        .put("MaxKeys", listOptions.max())
        .put("EncodingType", encoded ? "url" : null);
  }

  private static void writeObject(
      XmlWriter xml, CatalogContract.ListedObject object, boolean encoded) {
    xml.put("Key", encodeKey(object.key(), encoded))
        .put("LastModified", object.created())
        .put("ETag", ObjectHeaders.quote(object.etag()))
        .put("Size", object.sizeBytes())
        .put("StorageClass", ObjectHeaders.storageClass(object.storageClass()));
  }

  private static XmlWriter writePrefixes(XmlWriter xml, List<String> prefixes, boolean encoded) {
    for (var prefix : prefixes) {
      xml.open("CommonPrefixes").put("Prefix", encodeKey(prefix, encoded)).close();
    }
    return xml;
  }
}
