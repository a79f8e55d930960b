package io.kintsugi.metadata.access;

import static java.util.Objects.requireNonNull;
import static org.assertj.core.api.Assertions.assertThat;

import io.kintsugi.common.checksum.Digests;
import io.kintsugi.contract.access.Permission;
import io.kintsugi.contract.catalog.FenceCode;
import org.junit.jupiter.api.Test;

class FencedAccessTest {
  private long nanos;
  private int issued;
  private final FencedAccess access = new FencedAccess(() -> nanos, () -> "token" + issued++);

  @Test
  void temporaryTokenLosesItsRightsWithTheFenceAndNeverRegainsThem() {
    access.onFenceChanged(FenceCode.LOST);
    var hash = Digests.sha256Hex(requireNonNull(access.issueTemporaryToken()));
    access.onFenceChanged(FenceCode.REBUILDING);
    assertThat(access.issueTemporaryToken()).isNull();
    assertThat(access.findTemporaryToken(hash).orElseThrow().permissions())
        .containsExactly(Permission.ADMIN);

    access.onFenceChanged(FenceCode.READY);
    assertThat(access.findTemporaryToken(hash).orElseThrow().permissions()).isEmpty();
    nanos += FencedAccess.RESULT_GRACE.toNanos();
    assertThat(access.findTemporaryToken(hash)).isEmpty();

    access.onFenceChanged(FenceCode.BEHIND);
    assertThat(access.findTemporaryToken(hash)).isEmpty();
    assertThat(access.issueTemporaryToken()).isNotNull();
  }
}
