package io.kintsugi.contract.metadata;

import io.kintsugi.contract.model.LabeledEnum;
import org.jspecify.annotations.Nullable;

/// One way in which the store differs from a backup, and what a restore does about it.
///
/// @param kind such as `user` or `bucket-quota`
/// @param name empty for a global setting
/// @param detail what differs, in words and without secrets; may be empty
/// @param widensAccess whether the saved state may allow something that is not allowed now
/// @param reason why the result is not the saved state, or null if it is
public record BackupDifference(
    String kind,
    String name,
    State state,
    String detail,
    Action action,
    boolean widensAccess,
    @Nullable String reason) {

  public enum State implements LabeledEnum {
    CHANGED,
    /// Only the backup has it.
    MISSING,
    /// Only the store has it.
    ONLY_HERE;

    public static State of(@Nullable Object saved, @Nullable Object current) {
      if (saved == null) {
        return ONLY_HERE;
      }
      return current == null ? MISSING : CHANGED;
    }
  }

  public enum Action implements LabeledEnum {
    RESTORE,
    REMOVE,
    /// The store stays as it is.
    KEEP
  }

  /// Returns a text such as `user ann`.
  public String subject() {
    return (kind + " " + name).strip();
  }
}
