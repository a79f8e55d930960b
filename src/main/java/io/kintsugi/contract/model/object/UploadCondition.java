package io.kintsugi.contract.model.object;

import io.kintsugi.core.Pure;
import java.util.HashMap;
import java.util.Map;

/// Keeps the condition of CreateMultipartUpload among the upload's attributes, so that it also
/// holds at the completion. MinIO's clients send it only at the start.
@Pure
public enum UploadCondition {
  /// Applies to the upload's own key. The catalog evaluates it.
  OBJECT("condition:"),
  /// Applies to the file that a staged upload becomes. The tree evaluates it.
  TREE_FILE("tree-condition:");

  private final String ifMatch;
  private final String ifNoneMatch;

  UploadCondition(String prefix) {
    ifMatch = prefix + "if-match";
    ifNoneMatch = prefix + "if-none-match";
  }

  public String ifMatchAttribute() {
    return ifMatch;
  }

  public String ifNoneMatchAttribute() {
    return ifNoneMatch;
  }

  public ObjectInfo addTo(ObjectInfo upload, WritePrecondition condition) {
    var attributes = new HashMap<>(upload.attributes());
    attributes.compute(ifMatch, (_, _) -> condition.ifMatch());
    attributes.compute(ifNoneMatch, (_, _) -> condition.ifNoneMatch());
    return upload.withAttributes(attributes);
  }

  public ObjectInfo removeFrom(ObjectInfo upload) {
    return addTo(upload, WritePrecondition.NONE);
  }

  /// Returns the condition that is met if both the stored one and that of the completion are.
  public WritePrecondition combine(Map<String, String> attributes, WritePrecondition completion) {
    var stored = attributes.get(ifMatch);
    var given = completion.ifMatch();
    var noneMatch = attributes.getOrDefault(ifNoneMatch, completion.ifNoneMatch());
    if (stored == null || stored.equals("*")) {
      return new WritePrecondition(given == null ? stored : given, noneMatch);
    }
    boolean compatible = given == null || given.equals("*") || given.equals(stored);
    // No object has two ETags, and none both matches an ETag and does not exist.
    return new WritePrecondition(stored, compatible ? noneMatch : "*");
  }
}
