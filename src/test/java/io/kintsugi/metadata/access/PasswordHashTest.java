package io.kintsugi.metadata.access;

import static org.assertj.core.api.Assertions.assertThat;

import java.util.List;
import org.junit.jupiter.api.Test;

class PasswordHashTest {
  @Test
  void verifiesAHashOfTheReferenceImplementation() {
    var hash =
        "$argon2id$v=19$m=256,t=2,p=1$c29tZXNhbHQ$nf65EOgLrQMR/uIPnA4rEsF5h7TKyQwu9U1bMCHGi/4";
    assertThat(PasswordHash.matches("password", hash)).isTrue();
    assertThat(PasswordHash.matches("Password", hash)).isFalse();
  }

  @Test
  void hashIsSaltedAndIgnoresHowCharactersAreComposed() {
    var hash = PasswordHash.create("caf\u00e9 au lait");
    assertThat(PasswordHash.create("caf\u00e9 au lait")).isNotEqualTo(hash);
    assertThat(PasswordHash.matches("cafe\u0301 au lait", hash)).isTrue();
    var cost = "$argon2id$v=19$m=12288,t=3,p=1$";
    assertThat(List.of(hash, PasswordHash.UNMATCHABLE)).allMatch(text -> text.startsWith(cost));
  }
}
