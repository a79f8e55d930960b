package io.kintsugi.metadata.access.ldap;

import com.unboundid.ldap.sdk.Entry;
import io.kintsugi.contract.model.LabeledEnum;
import java.time.Duration;
import java.time.Instant;
import java.util.List;

/// What the directory says about a person.
///
/// A lock after wrong passwords and an expired password leave a person [#ACTIVE]. The directory
/// then refuses new sign-ins, but anybody could cause a lock, so it must not end sessions.
public enum LdapAccountState implements LabeledEnum {
  ACTIVE,
  /// The entry says that the account is disabled or has expired.
  DISABLED,
  /// The entry is gone, does not match the user filter, or cannot be read completely. A removal and
  /// a lost right of the service account look alike, so nothing final may follow from this.
  UNCONFIRMED;

  /// Several are operational attributes, which a server returns only by name.
  static final List<String> ATTRIBUTES =
      List.of(
          "userAccountControl",
          "accountExpires",
          "pwdAccountLockedTime",
          "pwdFailureTime",
          "pwdStartTime",
          "pwdEndTime",
          "shadowExpire",
          "nsAccountLock");

  private static final long ACCOUNT_DISABLED_FLAG = 2;
  private static final long SECONDS_FROM_1601_TO_1970 = 11_644_473_600L;
  private static final long FILE_TIME_TICKS_PER_SECOND = 10_000_000;
  private static final String LOCKED_PERMANENTLY = "000001010000Z";

  static LdapAccountState of(Entry entry, boolean activeDirectory, Instant now) {
    if (activeDirectory) {
      return inActiveDirectory(entry, now);
    }
    var start = entry.getAttributeValueAsDate("pwdStartTime");
    var end = entry.getAttributeValueAsDate("pwdEndTime");
    var lastDay = entry.getAttributeValueAsLong("shadowExpire");
    long today = Duration.between(Instant.EPOCH, now).toDays();
    boolean disabled =
        isLockedByAdministrator(entry)
            || entry.hasAttributeValue("nsAccountLock", "true")
            || (start != null && now.isBefore(start.toInstant()))
            || (end != null && !now.isBefore(end.toInstant()))
            || (lastDay != null && lastDay > 0 && lastDay <= today);
    return disabled ? DISABLED : ACTIVE;
  }

  /// A lock that guessing has caused comes with the times of the failures.
  private static boolean isLockedByAdministrator(Entry entry) {
    var locked = entry.getAttributeValue("pwdAccountLockedTime");
    return locked != null
        && (locked.equals(LOCKED_PERMANENTLY) || !entry.hasAttribute("pwdFailureTime"));
  }

  /// Every account there has both attributes, so a missing one is hidden from the service account.
  private static LdapAccountState inActiveDirectory(Entry entry, Instant now) {
    var flags = entry.getAttributeValueAsLong("userAccountControl");
    var expires = entry.getAttributeValueAsLong("accountExpires");
    if (flags == null || expires == null) {
      return UNCONFIRMED;
    }
    long expirySeconds = expires / FILE_TIME_TICKS_PER_SECOND - SECONDS_FROM_1601_TO_1970;
    boolean expired = expires > 0 && expirySeconds <= now.getEpochSecond();
    return (flags & ACCOUNT_DISABLED_FLAG) != 0 || expired ? DISABLED : ACTIVE;
  }
}
