package io.kintsugi.gateway.s3.form;

import static java.nio.charset.StandardCharsets.UTF_8;

import io.kintsugi.common.sigv4.SigV4;
import io.kintsugi.core.Pure;
import io.kintsugi.gateway.s3.protocol.HttpHeaderFormat;
import io.kintsugi.gateway.s3.protocol.S3ErrorCode;
import io.kintsugi.gateway.s3.protocol.S3GatewayException;
import io.kintsugi.gateway.s3.protocol.S3RequestHead;
import io.kintsugi.gateway.s3.protocol.XmlElement;
import java.net.URI;
import java.net.URISyntaxException;
import java.util.HashMap;
import java.util.List;
import java.util.Map;
import java.util.Set;
import java.util.stream.Collectors;
import org.jspecify.annotations.Nullable;

/// The fields that precede the file of a form upload.
///
/// @param fields values by lower-case name, with `${filename}` expanded
@Pure
record UploadForm(Map<String, String> fields) {
  private static final String FILE_NAME_VARIABLE = "${filename}";

  /// Limits the growth of the fields by the variable.
  private static final int MAX_EXPANDED_CHARS = 8 * 1024;

  /// The headers of the POST request that remain relevant. The others are not signed.
  private static final Set<String> RETAINED_HEADERS =
      Set.of("host", "if-none-match", "referer", "user-agent");

  private static final Set<String> HEADER_FIELDS =
      Set.of(
          "cache-control",
          "content-disposition",
          "content-encoding",
          "content-language",
          "content-md5",
          "content-type",
          "expires",
          "if-none-match");

  private static final Set<String> SIGNATURE_FIELDS =
      Set.of("x-amz-algorithm", "x-amz-credential", "x-amz-date", "x-amz-signature");

  /// As headers, these would change the operation or the framing of the body.
  private static final Set<String> FORBIDDEN_FIELDS =
      Set.of(
          "x-amz-content-sha256",
          "x-amz-copy-source",
          "x-amz-decoded-content-length",
          "x-amz-trailer");

  UploadForm {
    fields = Map.copyOf(fields);
  }

  /// @param filePath the file name as the client sent it, possibly with directories
  static UploadForm of(Map<String, String> fields, String filePath) {
    var fileName =
        filePath.substring(Math.max(filePath.lastIndexOf('/'), filePath.lastIndexOf('\\')) + 1);
    var expanded = new HashMap<String, String>();
    long addedChars = 0;
    for (var field : fields.entrySet()) {
      var value = field.getValue();
      int variableChars = value.length() - value.replace(FILE_NAME_VARIABLE, "").length();
      addedChars += (long) variableChars / FILE_NAME_VARIABLE.length() * fileName.length();
      if (addedChars > MAX_EXPANDED_CHARS) {
        throw S3GatewayException.of(S3ErrorCode.MAX_POST_PRE_DATA_LENGTH_EXCEEDED);
      }
      expanded.put(field.getKey(), value.replace(FILE_NAME_VARIABLE, fileName));
    }
    return new UploadForm(expanded);
  }

  String key() {
    var key = fields.getOrDefault("key", "");
    if (key.isEmpty()) {
      throw S3GatewayException.invalidArgument(
          "Bucket POST must contain a field named 'key' before the file.", "key");
    }
    return key;
  }

  /// Returns the equivalent PutObject request, without a length.
  S3RequestHead toPutRequest(S3RequestHead post) {
    var headers = new HashMap<>(post.headers());
    headers.keySet().retainAll(RETAINED_HEADERS);
    fields.forEach((name, value) -> {
      if (FORBIDDEN_FIELDS.contains(name)) {
        throw S3GatewayException.invalidArgument(
            "The field " + name + " is not allowed in a form.");
      }
      // Browsers also submit the inputs that were left empty.
      if (value.isEmpty() && !name.startsWith("x-amz-meta-")) {
        return;
      }
      if (name.equals("acl")) {
        putHeader(headers, "x-amz-acl", value);
      } else if (name.equals("tagging")) {
        putHeader(headers, "x-amz-tagging", toTaggingHeader(value));
      } else if (HEADER_FIELDS.contains(name)
          || name.startsWith("x-minio-")
          || (name.startsWith("x-amz-") && !SIGNATURE_FIELDS.contains(name))) {
        putHeader(headers, name, value);
      }
    });
    var bucketPath = post.path().endsWith("/") ? post.path() : post.path() + "/";
    return new S3RequestHead("PUT", bucketPath + key(), List.of(), headers);
  }

  private static void putHeader(Map<String, String> headers, String name, String value) {
    HttpHeaderFormat.validateHeader(name, value);
    if (headers.put(name, value.strip()) != null) {
      throw S3GatewayException.invalidArgument("The form specifies " + name + " twice.");
    }
  }

  private static String toTaggingHeader(String document) {
    return XmlElement.parse(document.getBytes(UTF_8), "Tagging")
        .requiredChild("TagSet")
        .allowOnly("Tag")
        .children()
        .stream()
        .map(tag ->
            SigV4.uriEncode(tag.requiredText("Key"), false)
                + "="
                + SigV4.uriEncode(tag.requiredText("Value"), false))
        .collect(Collectors.joining("&"));
  }

  /// Returns 200, 201 or the default 204.
  int successStatus() {
    return switch (fields.getOrDefault("success_action_status", "")) {
      case "200" -> 200;
      case "201" -> 201;
      default -> 204;
    };
  }

  /// Returns where to redirect the browser, or null if the form names no valid HTTP URL.
  @Nullable String redirectUrl(String bucket, String quotedEtag) {
    URI target;
    try {
      target =
          new URI(
              fields.getOrDefault("success_action_redirect", fields.getOrDefault("redirect", "")));
    } catch (URISyntaxException _) {
      return null;
    }
    if (!"http".equalsIgnoreCase(target.getScheme())
        && !"https".equalsIgnoreCase(target.getScheme())) {
      return null;
    }
    var urlAndFragment = target.toASCIIString().split("#", 2);
    return "%s%sbucket=%s&key=%s&etag=%s%s"
        .formatted(
            urlAndFragment[0],
            target.getRawQuery() == null ? "?" : "&",
            bucket,
            SigV4.uriEncode(key(), false),
            SigV4.uriEncode(quotedEtag, false),
            urlAndFragment.length == 1 ? "" : "#" + urlAndFragment[1]);
  }

  /// Omits the values, which may include an encryption key.
  @Override
  public String toString() {
    return "UploadForm" + fields.keySet();
  }
}
