package io.kintsugi.metadata.catalog.retention;

import io.vertx.sqlclient.Row;
import java.util.List;

/// The classes to which the rules of one policy may move data at this site.
///
/// @param permitted those that someone who saved the rules was allowed to use
/// @param accepted those for which an administrator has accepted that they survive fewer losses
record ClassApprovals(List<String> permitted, List<String> accepted) {
  static final ClassApprovals NONE = new ClassApprovals(List.of(), List.of());

  static ClassApprovals of(Row policy) {
    return new ClassApprovals(
        List.of(policy.getArrayOfStrings("permitted_classes")),
        List.of(policy.getArrayOfStrings("accepted_classes")));
  }
}
