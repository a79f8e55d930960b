package io.kintsugi.contract.origin;

import static java.nio.charset.StandardCharsets.UTF_8;
import static org.assertj.core.api.Assertions.assertThat;

import java.nio.ByteBuffer;
import java.util.Arrays;
import java.util.Base64;
import java.util.Map;
import org.junit.jupiter.api.Test;

/// Tests that attributes which cannot be kept leave less access, never more.
class UserFileAttributesTest {
  private static UserFileAttributes owned(int mode, int uid) {
    return new UserFileAttributes(mode, uid, 100, Map.of());
  }

  @Test
  void updateDoesNotGiveAPrivateFileToTheOwnerOfTheReplica() {
    assertThat(owned(0600, 2).updatedFrom(owned(0600, 1)).uid()).isEqualTo(1);
    assertThat(owned(0644, 2).updatedFrom(owned(0644, 1)).uid()).isEqualTo(2);
  }

  @Test
  void formerOwnerGainsNothingAsOneOfTheOthers() {
    assertThat(owned(0466, 1).safeMode(false, true)).isEqualTo(0444);
  }

  @Test
  void privateDirectoryOfAnotherUserIsNoProtection() {
    assertThat(owned(0700, 1).protectsAsWellAs(owned(0750, 1))).isTrue();
    assertThat(owned(0750, 1).protectsAsWellAs(owned(0700, 1))).isFalse();
    assertThat(owned(0700, 2).protectsAsWellAs(owned(0700, 1))).isFalse();
    assertThat(UserFileAttributes.ofMode(0700).protectsAsWellAs(owned(0700, 1))).isFalse();
  }

  @Test
  void nfs4AclCountsUnlessItOnlyRepeatsTheMode() {
    assertThat(readableBy(0640, "OWNER@", "GROUP@").safeMode(true, true)).isEqualTo(0640);
    assertThat(readableBy(0640, "OWNER@", "ann@example.com").safeMode(true, true)).isEqualTo(0600);
    assertThat(readableBy(0640, "OWNER@").safeMode(true, true)).isEqualTo(0600);
  }

  private static UserFileAttributes readableBy(int mode, String... principals) {
    var acl = ByteBuffer.allocate(200).putInt(principals.length);
    for (var who : principals) {
      acl.putInt(0).putInt(0).putInt(1).putInt(who.length());
      acl.put(Arrays.copyOf(who.getBytes(UTF_8), Math.ceilDiv(who.length(), 4) * 4));
    }
    var encoded = Base64.getEncoder().encodeToString(Arrays.copyOf(acl.array(), acl.position()));
    return new UserFileAttributes(mode, 1, 1, Map.of(UserFileAttributes.NFS4_ACL, encoded));
  }
}
