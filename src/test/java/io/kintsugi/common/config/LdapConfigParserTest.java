package io.kintsugi.common.config;

import static java.util.Objects.requireNonNull;
import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.assertThatThrownBy;

import com.unboundid.ldap.sdk.Filter;
import io.kintsugi.contract.access.LdapSettings;
import io.kintsugi.contract.access.LdapSettings.Transport;
import java.util.HashMap;
import java.util.List;
import java.util.Map;
import java.util.Random;
import java.util.stream.Collectors;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.CsvSource;

class LdapConfigParserTest {
  private static LdapSettings resolve(String... more) {
    var env =
        new HashMap<>(
            Map.of("KINTSUGI_LDAP_URL", "ldap://dc", "KINTSUGI_LDAP_USER_BASE", "dc=a,dc=b"));
    for (int i = 0; i < more.length; i += 2) {
      env.put("KINTSUGI_LDAP_" + more[i], more[i + 1]);
    }
    return requireNonNull(LdapConfigParser.resolve(env));
  }

  @Test
  void plainTextMustBeAskedFor() {
    assertThat(LdapConfigParser.resolve(Map.of())).isNull();
    assertThat(resolve().transport()).isEqualTo(Transport.START_TLS);
    assertThat(resolve("START_TLS", "off").transport()).isEqualTo(Transport.PLAIN);
    assertThat(resolve("START_TLS", "off", "URL", "ldaps://[::1]").url())
        .isEqualTo("ldaps://[::1]:636");
  }

  @Test
  void listsAreSeparatedBySemicolonsAndThePasswordIsNotShown() {
    var settings =
        resolve(
            "USER_BASE", "ou=a\\;b,dc=c; dc=d",
            "GROUPS", "cn=Storage Team,dc=c=staff; cn=x,dc=c=other",
            "BIND_DN", "me@corp.example",
            "BIND_PASSWORD", "hush");
    assertThat(settings.groupBases()).containsExactly("ou=a\\;b,dc=c", "dc=d");
    assertThat(settings.groups())
        .isEqualTo(Map.of("cn=Storage Team,dc=c", "staff", "cn=x,dc=c", "other"));
    assertThat(settings.toString()).doesNotContain("hush");
  }

  @ParameterizedTest
  @CsvSource(
      delimiter = '|',
      textBlock =
          """
          URL            | ''                          | needs url
          URL            | dc.example.com:636          | ldaps://
          URL            | ldap://me:hush@dc           | nothing else
          URL            | ldap://dc:70000             | 65535
          CA             | hush                        | PEM
          BIND_DN        | cn=me                       | needs both
          BIND_PASSWORD  | hush                        | needs both
          USER_BASE      | example.com                 | user_base must be DNs
          USER_FILTER    | (uid=ann)                   | %s
          USER_FILTER    | (uid=%s*)                   | %s
          USER_FILTER    | (&(uid=%s)                  | not a filter
          GROUP_FILTER   | (objectClass=group)         | name the member
          GROUPS         | staff=staff                 | full DN
          GROUPS         | ldap:ann=staff              | ldap: id
          GROUPS         | cn=a,dc=b                   | full DN
          GROUPS         | cn=a,dc=b=x;CN=A, DC=B=y    | two entries
          GROUPS         | cn=a,dc=b=x;cn=a,dc=b=y     | two entries
          GROUPS         | cn=a,dc=b=two words         | to a name that
          CHECK_INTERVAL | 1h                          | 10min
          """)
  void badSettingIsNamed(String variable, String value, String advice) {
    assertThatThrownBy(() -> resolve(variable, value))
        .isInstanceOf(StartupException.class)
        .hasMessageContaining(advice)
        .hasMessageNotContaining("hush");
  }

  @Test
  void anyValueStaysOneAssertionOfTheFilter() throws Exception {
    var pieces =
        List.of("*", "(", ")", "\\", "\0", "%s", "%d", "$1", "\\2a", "|", "=", "ß", "😀", "a");
    var template = new LdapFilterTemplate("(&(uid=%s)(member=%d))");
    var random = new Random(1);
    for (int i = 0; i < 2_000; i++) {
      var text =
          random
              .ints(1 + random.nextInt(8), 0, pieces.size())
              .mapToObj(pieces::get)
              .collect(Collectors.joining());
      var parts = template.fill(text, "x" + text).getComponents();
      assertThat(parts).extracting(Filter::getAssertionValue).containsExactly(text, "x" + text);
      assertThat(parts).allMatch(part -> part.getFilterType() == Filter.FILTER_TYPE_EQUALITY);
    }
  }
}
