package io.kintsugi.contract.alert;

import io.kintsugi.contract.model.LabeledEnum;

/// How the connection to an SMTP server is encrypted.
public enum SmtpSecurity implements LabeledEnum {
  /// The server must support STARTTLS.
  STARTTLS,
  /// TLS from the first byte, usually on port 465.
  TLS,
  NONE
}
