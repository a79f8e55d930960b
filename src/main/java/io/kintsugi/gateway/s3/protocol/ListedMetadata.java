package io.kintsugi.gateway.s3.protocol;

import io.kintsugi.common.sigv4.SigV4;
import io.kintsugi.contract.model.object.ObjectInfo;
import io.kintsugi.core.Pure;
import java.util.Locale;
import java.util.Map;
import java.util.regex.Pattern;
import java.util.stream.Collectors;
import org.jspecify.annotations.Nullable;

/// What MinIO's `metadata=true` adds to an entry of a listing.
///
/// @param info null if the caller may not read the object
@Pure
public record ListedMetadata(@Nullable ObjectInfo info, Map<String, String> tags) {
  public static final ListedMetadata NONE = new ListedMetadata(null, Map.of());

  /// Each entry takes a lookup, and can be ten times as large as a plain one.
  static final int MAX_PAGE_SIZE = 200;

  private static final Pattern XML_NAME_CHARS = Pattern.compile("[\\w.-]+");
  private static final Pattern WORD_START = Pattern.compile("-[a-z]");

  public ListedMetadata {
    tags = Map.copyOf(tags);
  }

  public static boolean isRequested(S3RequestHead head) {
    return "true".equals(head.param("metadata"));
  }

  /// Spells the names as MinIO does, because `mc find` compares them exactly.
  void write(XmlWriter xml) {
    if (info != null) {
      xml.open("UserMetadata").put("content-type", info.contentType());
      ObjectHeaders.STORED_HEADERS.forEach(name -> xml.put(name, info.headers().get(name)));
      for (var entry : info.metadata().entrySet()) {
        if (XML_NAME_CHARS.matcher(entry.getKey()).matches()) {
          var words = WORD_START.matcher("X-Amz-Meta-" + entry.getKey());
          xml.put(words.replaceAll(m -> m.group().toUpperCase(Locale.ROOT)), entry.getValue());
        }
      }
      xml.close();
    }
    if (!tags.isEmpty()) {
      xml.put(
          "UserTags",
          tags.entrySet().stream()
              .map(tag ->
                  SigV4.uriEncode(tag.getKey(), false)
                      + "="
                      + SigV4.uriEncode(tag.getValue(), false))
              .sorted()
              .collect(Collectors.joining("&")));
    }
  }
}
