package io.kintsugi.metadata.access;

import io.kintsugi.common.authorization.CannedPolicies;
import java.util.Map;

/// The policies that exist without a row, and cannot be changed.
final class BuiltInPolicies {
  static final Map<String, String> DOCUMENTS = CannedPolicies.DOCUMENTS;
  static final String DENY_ALL = CannedPolicies.DENY_ALL;

  private BuiltInPolicies() {}
}
