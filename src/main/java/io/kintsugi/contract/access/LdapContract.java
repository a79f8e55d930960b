package io.kintsugi.contract.access;

import io.kintsugi.contract.access.LoginContract.ExternalIdentity;
import io.kintsugi.contract.model.LabeledEnum;
import io.kintsugi.core.bus.RpcMethod;
import java.util.List;
import org.jspecify.annotations.Nullable;

/// Bus API of the `access` verticle for an LDAP directory. Both calls fail with NOT_FOUND
/// (`what=provider`) if none is configured.
public final class LdapContract {
  private static final long TEST_TIMEOUT_MILLIS = 55_000;

  /// Fails with AUTH_ERROR, alike for every cause; with FORBIDDEN for a person without rights; with
  /// UNAVAILABLE (`what=provider`); or with RATE_LIMIT_EXCEEDED without a check.
  public static final RpcMethod<LdapLogin, ExternalIdentity> VERIFY_LDAP_LOGIN =
      new RpcMethod<>("access.call.verify-ldap-login.v1", LdapLogin.class, ExternalIdentity.class);

  /// Tries the settings of this node up to the first step that fails. Changes nothing.
  public static final RpcMethod<TestLdap, LdapTestReport> TEST_LDAP =
      new RpcMethod<>(
          "access.call.test-ldap.v1", TestLdap.class, LdapTestReport.class, TEST_TIMEOUT_MILLIS);

  /// A name and a password, as they were typed.
  ///
  /// @param client the client's IPv4 address or IPv6 network
  public record LdapLogin(String client, String name, String password) {
    @Override
    public String toString() {
      return "LdapLogin[client=" + client + "]";
    }
  }

  /// Without a name or a password, the steps that need it are left out.
  public record TestLdap(@Nullable String name, @Nullable String password) {
    @Override
    public String toString() {
      return "TestLdap[]";
    }
  }

  /// What a sign-in needs, in the order in which it is tested.
  public enum LdapStep implements LabeledEnum {
    CONNECT,
    TLS,
    SERVICE_ACCOUNT,
    USER_BASE,
    GROUP_BASE,
    USER,
    PASSWORD,
    ACCOUNT,
    GROUPS,
    GROUP_TABLE,
    RIGHTS
  }

  public record LdapStepResult(LdapStep step, boolean passed, String detail) {}

  /// Only the last step can have failed.
  public record LdapTestReport(String node, List<LdapStepResult> steps) {
    public LdapTestReport {
      steps = List.copyOf(steps);
    }
  }

  private LdapContract() {}
}
