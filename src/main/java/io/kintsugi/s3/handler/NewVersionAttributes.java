package io.kintsugi.s3.handler;

import io.kintsugi.s3.http.S3RequestContext;
import java.util.HashMap;
import java.util.Map;

/// Collects the initial attributes of a version from a PUT, copy or CreateMultipartUpload request.
final class NewVersionAttributes {
  private NewVersionAttributes() {}

  static Map<String, String> of(S3RequestContext context) {
    context.documents().requireExists();
    var attributes = new HashMap<>(context.exchange().access().newObjectAttributes());
    return attributes;
  }
}
