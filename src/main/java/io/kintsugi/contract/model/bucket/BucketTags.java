package io.kintsugi.contract.model.bucket;

import io.kintsugi.core.JsonCodec;
import java.util.Map;

/// The stored form of a bucket's tags.
public record BucketTags(Map<String, String> tags) {
  public static final int MAX_TAGS = 50;

  public static BucketTags decode(String document) {
    return JsonCodec.decode(document, BucketTags.class);
  }

  public String encode() {
    return JsonCodec.encodeToString(this);
  }
}
