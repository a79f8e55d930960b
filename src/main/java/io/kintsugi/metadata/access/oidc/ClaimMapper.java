package io.kintsugi.metadata.access.oidc;

import io.kintsugi.common.sigv4.SigV4;
import io.kintsugi.contract.access.LoginContract.ExternalIdentity;
import io.kintsugi.contract.access.OidcSettings;
import io.kintsugi.contract.access.Principal;
import io.vertx.core.json.JsonArray;
import io.vertx.core.json.JsonObject;
import java.util.List;
import java.util.Objects;
import java.util.stream.Stream;
import org.jspecify.annotations.Nullable;

/// Turns verified claims into a name and the names of local groups.
final class ClaimMapper {
  private static final int MAX_NAME_CHARS = 255;
  private static final String EMAIL = "email";
  private static final String EMAIL_VERIFIED = "email_verified";

  private final OidcSettings settings;

  ClaimMapper(OidcSettings settings) {
    this.settings = settings;
  }

  /// Returns whether the claims include those that are mapped.
  boolean isComplete(JsonObject claims) {
    return find(claims, settings.nameClaim()) != null
        && find(claims, settings.groupsClaim()) != null
        && (!isNamedByEmail() || claims.containsKey(EMAIL_VERIFIED));
  }

  /// Adds the user information to the claims of an identity token, which take precedence.
  static JsonObject merge(JsonObject claims, JsonObject userInfo) {
    var merged = userInfo.copy();
    if (claims.containsKey(EMAIL)
        && !Objects.equals(claims.getValue(EMAIL), userInfo.getValue(EMAIL))) {
      // The verification is that of another address.
      merged.remove(EMAIL_VERIFIED);
    }
    return merged.mergeIn(claims);
  }

  /// Whoever could choose an address would get the folders and objects of its owner.
  private boolean isNamedByEmail() {
    return settings.nameClaim().equals(EMAIL);
  }

  /// Throws AUTH_ERROR if the claims give no usable name. The groups need not exist.
  ExternalIdentity toIdentity(JsonObject claims) {
    var subject = claims.getString("sub");
    if (subject.length() > MAX_NAME_CHARS) {
      throw IdentityTokenVerifier.invalid("its subject is too long");
    }
    return new ExternalIdentity(settings.issuer(), subject, nameOf(claims), groupsOf(claims));
  }

  /// Escapes the characters that have a meaning in keys, ACLs or policy patterns, so that the name
  /// is safe in `${aws:username}`.
  private String nameOf(JsonObject claims) {
    var claim = settings.nameClaim();
    if (!(find(claims, claim) instanceof String name) || name.isEmpty()) {
      throw IdentityTokenVerifier.invalid("it lacks the claim " + claim);
    }
    if (isNamedByEmail() && !"true".equals(String.valueOf(claims.getValue(EMAIL_VERIFIED)))) {
      throw IdentityTokenVerifier.invalid(
          "its email address is not verified (" + EMAIL_VERIFIED + " is not true)");
    }
    var escaped = SigV4.uriEncode(name, false).replace("%40", "@").replace("%3A", ":");
    if (escaped.length() > MAX_NAME_CHARS) {
      throw IdentityTokenVerifier.invalid("its claim " + claim + " is too long");
    }
    return Principal.OIDC_NAME_PREFIX + escaped;
  }

  /// Anyone who can name a group at the provider must not get the local group of that name.
  private List<String> groupsOf(JsonObject claims) {
    var groups = find(claims, settings.groupsClaim());
    if (groups == null && areGroupsLeftOut(claims)) {
      throw IdentityTokenVerifier.invalid(
          "the provider has left out the groups, as Entra ID does for a member of more than 200."
              + " Have it send only the groups that are assigned to the application, or use roles");
    }
    return textsOf(groups).stream()
        .flatMap(value -> Stream.ofNullable(settings.groups().get(value)))
        .distinct()
        .sorted()
        .toList();
  }

  private boolean areGroupsLeftOut(JsonObject claims) {
    var claim = settings.groupsClaim();
    return (claims.getValue("_claim_names") instanceof JsonObject names && names.containsKey(claim))
        || (claim.equals("groups") && "true".equals(String.valueOf(claims.getValue("hasgroups"))));
  }

  /// The name of a claim may itself contain dots, as a URL does.
  private static @Nullable Object find(JsonObject claims, String path) {
    int dot = path.indexOf('.');
    if (claims.containsKey(path) || dot < 0) {
      return claims.getValue(path);
    }
    return claims.getValue(path.substring(0, dot)) instanceof JsonObject nested
        ? find(nested, path.substring(dot + 1))
        : null;
  }

  /// Returns the strings of a claim that is one string or an array.
  static List<String> textsOf(@Nullable Object claim) {
    return (claim instanceof JsonArray array ? array.stream() : Stream.ofNullable(claim))
        .filter(String.class::isInstance)
        .map(String.class::cast)
        .toList();
  }
}
