package io.kintsugi.contract.access;

import java.util.List;

/// The access policies that apply to a [Principal], as JSON documents that have been validated.
///
/// @param attached those of the user and of the user's groups, which allow and deny
/// @param narrowing those of the credential, each of which must also allow a request
/// @param names those of the first attached policies; the rest are of disabled or missing groups
public record CallerPolicies(List<String> attached, List<String> narrowing, List<String> names) {
  public static final CallerPolicies NONE = new CallerPolicies(List.of(), List.of(), List.of());

  public CallerPolicies {
    attached = List.copyOf(attached);
    narrowing = List.copyOf(narrowing);
    names = List.copyOf(names);
  }

  /// Names the attached policy with this index, or a narrowing one for -1.
  public String describe(int index) {
    var other = index < 0 ? "the credential's policy" : "a disabled or missing group's policy";
    return index >= 0 && index < names.size() ? "the access policy " + names.get(index) : other;
  }

  @Override
  public String toString() {
    return "CallerPolicies[attached=" + attached.size() + ", narrowing=" + narrowing.size() + "]";
  }
}
