package io.kintsugi.gateway.web.auth;

import java.util.ArrayList;
import java.util.List;
import org.jspecify.annotations.Nullable;

/// Names what a call that can change several things about a user, group or key really does.
public final class IdentityAuditActions {
  private static final String CHANGE = "change";

  private IdentityAuditActions() {}

  /// Returns one action for each audit entry, such as "disableUser" and "changeUserRights".
  ///
  /// @param operation `changeUser`, `changeGroup` or `changeS3Key`, which names any other change
  /// @param disabled null if the call keeps the state
  public static List<String> of(
      String operation, @Nullable Boolean disabled, boolean changesRights) {
    var actions = new ArrayList<String>();
    if (disabled != null) {
      actions.add((disabled ? "disable" : "enable") + operation.substring(CHANGE.length()));
    }
    if (changesRights) {
      actions.add(operation + "Rights");
    }
    return actions.isEmpty() ? List.of(operation) : actions;
  }
}
