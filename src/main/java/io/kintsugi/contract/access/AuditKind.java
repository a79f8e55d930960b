package io.kintsugi.contract.access;

import io.kintsugi.contract.model.LabeledEnum;

/// The two kinds of entries in the audit log.
public enum AuditKind implements LabeledEnum {
  CHANGES,
  FAILED_LOGINS
}
