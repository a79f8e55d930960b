package io.kintsugi.storage.driver;

import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.assertThatThrownBy;

import java.time.Duration;
import java.time.Instant;
import java.util.ArrayList;
import java.util.List;
import java.util.concurrent.CopyOnWriteArrayList;
import java.util.concurrent.Executors;
import org.junit.jupiter.api.Test;

class LoginGateTest {
  private static final Instant START = Instant.parse("2026-01-01T10:00:00Z");

  private final List<Long> attemptSeconds = new CopyOnWriteArrayList<>();
  private volatile long nowSeconds;
  private volatile String accepted = "new";
  private final RefusedLogins logins = newNode();

  private RefusedLogins newNode() {
    return new RefusedLogins(() -> START.plusSeconds(nowSeconds), text -> text, (_, _) -> {});
  }

  private static LoginGate newGate(RefusedLogins shared) {
    var gate = new LoginGate();
    gate.shareRefusals(shared);
    return gate;
  }

  private boolean logIn(LoginGate gate, String password) {
    try {
      return present(gate.begin("user@nas", password), password);
    } catch (DriverException e) {
      assertThat(e.error()).isInstanceOf(DriverError.CredentialRefused.class);
      return false;
    }
  }

  private boolean present(LoginGate.Login login, String password) throws DriverException {
    return login.run(
        Duration.ofMinutes(1),
        () -> {
          attemptSeconds.add(nowSeconds);
          if (!password.equals(accepted)) {
            throw new DriverException(new DriverError.CredentialRefused("", "wrong password"));
          }
          return true;
        });
  }

  @Test
  void driversOfOneAccountFailTwiceAndThenWaitUntilTheServerHasForgotten() {
    var gates = List.of(newGate(logins), newGate(logins));
    for (int seconds = 0; seconds < 3600; seconds += 2) {
      nowSeconds = seconds;
      gates.forEach(gate -> logIn(gate, "old"));
    }
    assertThat(attemptSeconds).containsExactly(0L, 300L, 2400L, 2700L);
  }

  @Test
  void parallelFirstLoginsFailOnce() throws Exception {
    var begun = new ArrayList<LoginGate.Login>();
    for (int i = 0; i < 8; i++) {
      begun.add(newGate(logins).begin("user@nas", "old"));
    }
    try (var threads = Executors.newFixedThreadPool(begun.size())) {
      for (var login : begun) {
        threads.execute(() ->
            assertThatThrownBy(() -> present(login, "old")).isInstanceOf(DriverException.class));
      }
    }
    assertThat(attemptSeconds).hasSize(1);
  }

  @Test
  void operatorCannotCauseFiveFailuresInTenMinutes() {
    var gate = newGate(logins);
    for (int seconds = 0; seconds < 900; seconds++) {
      nowSeconds = seconds;
      gate.requestRetry();
      logIn(gate, "old");
    }
    assertThat(attemptSeconds).containsExactly(0L, 1L, 31L, 151L, 811L);
  }

  @Test
  void changedPasswordIsTriedAtOnce() {
    var gate = newGate(logins);
    assertThat(logIn(gate, "old")).isFalse();
    assertThat(gate.refusal()).isNotNull();
    assertThat(logIn(gate, "new")).isTrue();
    assertThat(gate.refusal()).isNull();
  }

  @Test
  void successEndsThePauseOfOtherDrivers() {
    var checked = newGate(logins);
    var other = newGate(logins);
    logIn(other, "old");
    accepted = "old";
    assertThat(logIn(other, "old")).isFalse();
    checked.requestRetry();
    assertThat(logIn(checked, "old")).isTrue();
    assertThat(logIn(other, "old")).isTrue();
  }

  @Test
  void pauseSurvivesRestart() {
    logIn(newGate(logins), "old");
    var restarted = newNode();
    restarted.restore(logins.snapshot());
    logIn(newGate(restarted), "old");
    assertThat(attemptSeconds).hasSize(1);
  }
}
