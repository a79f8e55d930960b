package io.kintsugi.common.sql.embedded;

import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.assertThatThrownBy;

import io.kintsugi.common.sql.DatabaseSetupException;
import io.kintsugi.common.sql.embedded.PgOsAccount.HostState;
import org.junit.jupiter.api.Test;

/// Tests the choice of the account that runs PostgreSQL.
class PgOsAccountTest {
  private static final String SEARCH = "dac_read_search";

  @Test
  void nonRootUserRunsServerDirectly() {
    assertThat(PgOsAccount.choose(new HostState(1000, null, false, null)))
        .isEqualTo(new PgOsAccount.CurrentUser());
    assertThat(PgOsAccount.choose(new HostState(1000, 1000, true, SEARCH)))
        .isEqualTo(new PgOsAccount.CurrentUser());
    assertThat(new PgOsAccount.CurrentUser().commandPrefix()).isEmpty();
  }

  @Test
  void nonRootUserCannotRunDatabaseOfAnotherOwner() {
    assertThatThrownBy(() -> PgOsAccount.choose(new HostState(1000, 0, true, SEARCH)))
        .isInstanceOfSatisfying(
            DatabaseSetupException.class,
            f -> assertThat(f.code()).isEqualTo(DatabaseSetupException.Code.WRONG_OWNER))
        .hasMessageContaining("uid 0")
        .hasMessageContaining("uid 1000");
  }

  @Test
  void rootPrefersNamespaceForNewDatabase() {
    assertThat(PgOsAccount.choose(new HostState(0, null, true, SEARCH)))
        .isEqualTo(new PgOsAccount.UserNamespace());
    assertThat(PgOsAccount.choose(new HostState(0, null, false, SEARCH)))
        .isEqualTo(new PgOsAccount.OtherUser(PgOsAccount.UNPRIVILEGED_UID, SEARCH));
  }

  @Test
  void existingDatabaseRunsAsItsOwner() {
    assertThat(PgOsAccount.choose(new HostState(0, 0, true, SEARCH)))
        .isEqualTo(new PgOsAccount.UserNamespace());
    assertThat(PgOsAccount.choose(new HostState(0, 999, true, null)))
        .isEqualTo(new PgOsAccount.OtherUser(999, null));
    assertThatThrownBy(() -> PgOsAccount.choose(new HostState(0, 0, false, SEARCH)))
        .isInstanceOfSatisfying(
            DatabaseSetupException.class,
            f -> assertThat(f.code()).isEqualTo(DatabaseSetupException.Code.WRONG_OWNER));
  }

  @Test
  void passesCapabilityOnlyWhenAvailable() {
    assertThat(new PgOsAccount.OtherUser(999, SEARCH).commandPrefix())
        .contains("--reuid=999", "--ambient-caps=-all,+dac_read_search");
    assertThat(new PgOsAccount.OtherUser(999, null).commandPrefix())
        .contains("--ambient-caps=-all");
  }
}
