package io.kintsugi.common.sql.embedded;

import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.assertThatThrownBy;

import io.kintsugi.common.sql.DatabaseSetupException;
import org.junit.jupiter.api.Test;

class PgBinariesTest {
  @Test
  void binariesArePackagedForAmd64AndArm64() {
    assertThat(PgBinaries.findArchive("Linux-amd64").getPath()).contains("x86_64");
    assertThat(PgBinaries.findArchive("Linux-aarch64").getPath()).contains("arm_64");
  }

  @Test
  void otherPlatformsAreToldToUseAnExternalServer() {
    assertThatThrownBy(() -> PgBinaries.findArchive("Mac OS X-aarch64"))
        .isInstanceOf(DatabaseSetupException.class)
        .hasMessageContainingAll("not available for Mac OS X-aarch64", "KINTSUGI_POSTGRES");
  }
}
