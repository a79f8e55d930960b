package io.kintsugi.sql.embedded;

import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.assertThatThrownBy;

import io.kintsugi.sql.DatabaseSetupException;
import io.kintsugi.sql.embedded.PgOsAccount.Circumstances;
import org.junit.jupiter.api.Test;

/// Tests the choice of the account that runs PostgreSQL.
class PgOsAccountTest {
  private static final String SEARCH = "dac_read_search";

  @Test
  void anOrdinaryUserRunsTheServerItself() {
    assertThat(PgOsAccount.choose(new Circumstances(1000, null, false, null)))
        .isEqualTo(new PgOsAccount.Self());
    assertThat(PgOsAccount.choose(new Circumstances(1000, 1000, true, SEARCH)))
        .isEqualTo(new PgOsAccount.Self());
    assertThat(new PgOsAccount.Self().prefix()).isEmpty();
  }

  @Test
  void anOrdinaryUserIsRefusedOnFilesOfAnother() {
    assertThatThrownBy(() -> PgOsAccount.choose(new Circumstances(1000, 0, true, SEARCH)))
        .isInstanceOfSatisfying(
            DatabaseSetupException.class,
            f -> assertThat(f.code()).isEqualTo(DatabaseSetupException.Code.WRONG_OWNER))
        .hasMessageContaining("uid 0")
        .hasMessageContaining("uid 1000");
  }

  @Test
  void rootPrefersANamespaceForANewDatabase() {
    assertThat(PgOsAccount.choose(new Circumstances(0, null, true, SEARCH)))
        .isEqualTo(new PgOsAccount.Namespace());
    assertThat(PgOsAccount.choose(new Circumstances(0, null, false, SEARCH)))
        .isEqualTo(new PgOsAccount.Other(PgOsAccount.NOBODY, SEARCH));
  }

  @Test
  void theOwnerOfAnExistingDatabaseDecides() {
    assertThat(PgOsAccount.choose(new Circumstances(0, 0, true, SEARCH)))
        .isEqualTo(new PgOsAccount.Namespace());
    assertThat(PgOsAccount.choose(new Circumstances(0, 999, true, null)))
        .isEqualTo(new PgOsAccount.Other(999, null));
    assertThatThrownBy(() -> PgOsAccount.choose(new Circumstances(0, 0, false, SEARCH)))
        .isInstanceOfSatisfying(
            DatabaseSetupException.class,
            f -> assertThat(f.code()).isEqualTo(DatabaseSetupException.Code.WRONG_OWNER));
  }

  @Test
  void handsOnTheRightToPassDirectoriesOnlyWhereItIsHeld() {
    assertThat(new PgOsAccount.Other(999, SEARCH).prefix())
        .contains("--reuid=999", "--ambient-caps=-all,+dac_read_search");
    assertThat(new PgOsAccount.Other(999, null).prefix()).contains("--ambient-caps=-all");
  }
}
