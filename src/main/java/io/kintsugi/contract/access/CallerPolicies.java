package io.kintsugi.contract.access;

import java.util.List;

/// The access policies that apply to a [Principal], as JSON documents that have been validated.
///
/// @param attached those of the user and of the user's groups, which allow and deny
/// @param narrowing those of the credential, each of which must also allow a request

public record CallerPolicies(List<String> attached, List<String> narrowing) {
  public static final CallerPolicies NONE = new CallerPolicies(List.of(), List.of());

  public CallerPolicies {
    attached = List.copyOf(attached);
    narrowing = List.copyOf(narrowing);
  }

  @Override
  public String toString() {
    return "CallerPolicies[attached=" + attached.size() + ", narrowing=" + narrowing.size() + "]";
  }
}
