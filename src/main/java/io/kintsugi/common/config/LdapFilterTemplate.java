package io.kintsugi.common.config;

import com.unboundid.ldap.sdk.Filter;
import com.unboundid.ldap.sdk.LDAPException;
import java.util.regex.Matcher;
import java.util.regex.Pattern;

/// A search filter in which `%s` stands for a name and `%d` for a DN, as in MinIO.
///
/// Values are escaped and inserted in one pass, so none can change the filter or be taken for a
/// placeholder. The methods throw [LDAPException] only if the template is malformed.
public record LdapFilterTemplate(String text) {
  private static final Pattern PLACEHOLDER = Pattern.compile("%[sd]");

  public boolean usesName() {
    return text.contains("%s");
  }

  public boolean usesDn() {
    return text.contains("%d");
  }

  public Filter fill(String name, String dn) throws LDAPException {
    return replace(Filter.encodeValue(name), Filter.encodeValue(dn));
  }

  /// Returns the filter that matches whom some name would find.
  public Filter forAnyName() throws LDAPException {
    return replace("*", "*");
  }

  private Filter replace(String name, String dn) throws LDAPException {
    return Filter.create(
        PLACEHOLDER
            .matcher(text)
            .replaceAll(match -> Matcher.quoteReplacement(match.group().equals("%s") ? name : dn)));
  }
}
