package io.kintsugi.common.sql.embedded;

import io.kintsugi.common.sql.DatabaseSetupException;
import java.util.ArrayList;
import java.util.List;
import org.jspecify.annotations.Nullable;

/// The operating system account that runs PostgreSQL, which refuses to run as root.
sealed interface PgOsAccount {
  /// Linux's conventional unprivileged uid, used as the last resort.
  int UNPRIVILEGED_UID = 65_534;

  /// The node's own non-root account.
  record CurrentUser() implements PgOsAccount {}

  /// Root inside a user namespace, where it appears unprivileged.
  record UserNamespace() implements PgOsAccount {}

  /// Another account, optionally with a capability to traverse directories that only root can
  /// access.
  record OtherUser(int uid, @Nullable String capability) implements PgOsAccount {}

  /// Inputs for choosing the account.
  ///
  /// @param uid effective uid of this process
  /// @param owner uid that owns the database directory, or null for a new database
  /// @param namespacesSupported whether root can run the server in a user namespace
  /// @param capability directory traversal capability that another account can inherit, or null
  record HostState(
      int uid, @Nullable Integer owner, boolean namespacesSupported, @Nullable String capability) {}

  /// An existing database runs as its owner. For a new one, root prefers a user namespace. Fails
  /// with WRONG_OWNER if this process cannot act as the owner.
  static PgOsAccount choose(HostState host) {
    var owner = host.owner();
    if (host.uid() != 0) {
      if (owner != null && owner != host.uid()) {
        throw new DatabaseSetupException(
            DatabaseSetupException.Code.WRONG_OWNER,
            "The database is owned by uid " + owner + ", but the node runs as uid " + host.uid(),
            "Run the node as uid %s, or stop PostgreSQL and run chown -R %s on the data directory."
                .formatted(owner, host.uid()));
      }
      return new CurrentUser();
    }
    if (owner != null && owner != 0) {
      return new OtherUser(owner, host.capability());
    }
    if (host.namespacesSupported()) {
      return new UserNamespace();
    }
    if (owner != null) {
      throw new DatabaseSetupException(
          DatabaseSetupException.Code.WRONG_OWNER,
          "The database is owned by root and user namespaces are unavailable",
          "PostgreSQL cannot run as root. Enable user namespaces, or stop PostgreSQL and run chown"
              + " -R "
              + UNPRIVILEGED_UID
              + " on the database directory.");
    }
    return new OtherUser(UNPRIVILEGED_UID, host.capability());
  }

  /// Returns the arguments to prepend to a command to run it as this account.
  default List<String> commandPrefix() {
    return switch (this) {
      case CurrentUser() -> List.of();
      case UserNamespace() -> List.of("unshare", "-U");
      case OtherUser(var uid, var capability) -> {
        var command = new ArrayList<>(List.of("setpriv", "--reuid=" + uid, "--regid=" + uid));
        command.add("--clear-groups");
        var capabilities = capability == null ? "-all" : "-all,+" + capability;
        command.add("--inh-caps=" + capabilities);
        command.add("--ambient-caps=" + capabilities);
        if (capability != null) {
          // Otherwise access(2), which PostgreSQL uses to locate its binaries, ignores the
          // capability.
          command.add("--securebits=+no_setuid_fixup");
        }
        yield command;
      }
    };
  }
}
