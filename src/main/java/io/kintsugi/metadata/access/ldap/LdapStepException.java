package io.kintsugi.metadata.access.ldap;

import io.kintsugi.contract.access.LdapContract.LdapStep;
import io.kintsugi.core.UntrustedText;

/// Says which step of an exchange with the directory has failed, and why. The text names servers
/// and entries, so it is for administrators only.
final class LdapStepException extends Exception {
  private static final long serialVersionUID = 1;

  private final LdapStep step;
  private final String detail;

  LdapStepException(LdapStep step, String detail) {
    super(null, null, false, false);
    this.step = step;
    this.detail = UntrustedText.sanitize(detail);
  }

  LdapStep step() {
    return step;
  }

  String detail() {
    return detail;
  }

  @Override
  public String getMessage() {
    return "The LDAP step " + step.label() + " failed: " + detail;
  }
}
