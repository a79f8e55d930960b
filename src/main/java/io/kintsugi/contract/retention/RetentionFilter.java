package io.kintsugi.contract.retention;

import io.kintsugi.contract.model.object.VersionAttributes;
import java.util.Collections;
import java.util.Map;
import java.util.TreeMap;
import org.jspecify.annotations.Nullable;

/// Restricts a retention rule to the versions that have all of these tags and a size within the
/// bounds, which are exclusive.
public record RetentionFilter(
    Map<String, String> tags, @Nullable Long largerThanBytes, @Nullable Long smallerThanBytes) {
  public static final RetentionFilter NONE = new RetentionFilter(Map.of(), null, null);

  public RetentionFilter {
    tags = Collections.unmodifiableSortedMap(new TreeMap<>(tags));
  }

  public boolean matches(long sizeBytes, Map<String, String> attributes) {
    return (largerThanBytes == null || sizeBytes > largerThanBytes)
        && (smallerThanBytes == null || sizeBytes < smallerThanBytes)
        && tags.entrySet().stream()
            .allMatch(tag ->
                tag.getValue().equals(attributes.get(VersionAttributes.TAG_PREFIX + tag.getKey())));
  }
}
