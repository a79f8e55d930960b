package io.kintsugi.gateway.s3.protocol;

import io.kintsugi.core.Pure;
import java.util.HashMap;
import java.util.List;
import java.util.Locale;
import java.util.Set;
import java.util.regex.Pattern;

/// Removes the empty headers and parameters that some clients send for options that they do not
/// use, and corrects the case of keywords. It runs before authorization, so that a policy sees the
/// request as it takes effect.
@Pure
public final class RequestOptionNormalizer {
  /// Without these, a request would lose metadata, its source, its encryption or its digest.
  private static final Pattern SIGNIFICANT =
      Pattern.compile("x-amz-meta-.*|x-amz-copy-source|.*server-side-encryption.*|content-md5");

  /// Without its condition, a write could destroy data that the client meant to protect.
  private static final Pattern WRITE_CONDITION =
      Pattern.compile("if-match|if-none-match|x-amz-if-match-.*");

  /// A write without its version id would change another version.
  private static final Set<String> OPTIONAL_READ_PARAMS =
      Set.of("versionId", "partNumber", "list-type", "max-buckets");

  private static final List<String> UPPER_CASE_HEADERS =
      List.of(ObjectLockFormat.MODE_HEADER, ObjectLockFormat.LEGAL_HOLD_HEADER);

  private RequestOptionNormalizer() {}

  public static S3RequestHead normalize(S3RequestHead head) {
    if (head.params().isEmpty()
        && !head.headers().containsValue("")
        && head.header(ObjectLockFormat.MODE_HEADER) == null
        && head.header(ObjectLockFormat.LEGAL_HOLD_HEADER) == null) {
      return head;
    }
    boolean read = head.method().equals("GET") || head.method().equals("HEAD");
    var headers = new HashMap<>(head.headers());
    headers
        .entrySet()
        .removeIf(header -> header.getValue().isEmpty() && isOptional(header.getKey(), read));
    for (var name : UPPER_CASE_HEADERS) {
      headers.computeIfPresent(name, (_, value) -> value.toUpperCase(Locale.ROOT));
    }
    var params =
        head.params().stream()
            .filter(param ->
                !(read && param.value().isEmpty() && OPTIONAL_READ_PARAMS.contains(param.name())))
            .toList();
    return params.size() == head.params().size() && headers.equals(head.headers())
        ? head
        : new S3RequestHead(head.method(), head.path(), params, headers);
  }

  private static boolean isOptional(String header, boolean read) {
    return !SIGNIFICANT.matcher(header).matches()
        && (read || !WRITE_CONDITION.matcher(header).matches());
  }
}
