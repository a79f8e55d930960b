package io.kintsugi.metadata.access.ldap;

import static org.assertj.core.api.Assertions.assertThat;

import com.unboundid.ldap.sdk.Entry;
import java.time.Instant;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.CsvSource;

class LdapAccountStateTest {
  private static final Instant NOW = Instant.parse("2027-01-01T00:00:00Z");

  @ParameterizedTest
  @CsvSource({
    "true, userAccountControl=512 accountExpires=0, ACTIVE",
    "true, userAccountControl=512 accountExpires=9223372036854775807, ACTIVE",
    "true, userAccountControl=512 accountExpires=134432352010000000, ACTIVE",
    "true, userAccountControl=512 accountExpires=134432352000000000, DISABLED",
    "true, userAccountControl=514 accountExpires=0, DISABLED",
    "true, accountExpires=0, UNCONFIRMED",
    "false, uid=ann, ACTIVE",
    "false, pwdAccountLockedTime=20261231000000Z pwdFailureTime=20261231000000Z, ACTIVE",
    "false, pwdAccountLockedTime=000001010000Z pwdFailureTime=20261231000000Z, DISABLED",
    "false, pwdAccountLockedTime=20261231000000Z, DISABLED",
    "false, pwdEndTime=20270101000000Z, DISABLED",
    "false, pwdEndTime=20270102000000Z, ACTIVE",
    "false, pwdStartTime=20270102000000Z, DISABLED",
    "false, shadowExpire=20819, DISABLED",
    "false, shadowExpire=20820, ACTIVE",
    "false, shadowExpire=-1, ACTIVE",
    "false, nsAccountLock=TRUE, DISABLED"
  })
  void followsTheAttributesOfEachServer(
      boolean activeDirectory, String attributes, LdapAccountState expected) {
    var entry = new Entry("uid=ann");
    for (var attribute : attributes.split(" ", -1)) {
      var parts = attribute.split("=", 2);
      entry.addAttribute(parts[0], parts[1]);
    }
    assertThat(LdapAccountState.of(entry, activeDirectory, NOW)).isEqualTo(expected);
  }
}
