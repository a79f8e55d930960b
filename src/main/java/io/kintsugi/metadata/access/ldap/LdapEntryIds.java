package io.kintsugi.metadata.access.ldap;

import com.unboundid.ldap.sdk.Entry;
import com.unboundid.ldap.sdk.Filter;
import io.kintsugi.contract.access.Principal;
import java.nio.ByteBuffer;
import java.util.Locale;
import java.util.UUID;
import org.jspecify.annotations.Nullable;

/// The attribute that identifies an entry for good. The server assigns it, and only the server's
/// own kind counts: elsewhere, a person might be able to write an attribute of that name.
enum LdapEntryIds {
  ENTRY_UUID("entryUUID"),
  OBJECT_GUID("objectGUID");

  private static final int UUID_BYTES = 16;

  private final String attribute;

  LdapEntryIds(String attribute) {
    this.attribute = attribute;
  }

  String attribute() {
    return attribute;
  }

  /// Returns `ldap:` and the UUID as the directory's own tools print it, or null if there is none.
  @Nullable String idOf(Entry entry) {
    var value = entry.getAttribute(attribute);
    if (value == null || value.size() != 1) {
      return null;
    }
    var uuid = value.getValues()[0].toLowerCase(Locale.ROOT);
    var bytes = ByteBuffer.wrap(value.getValueByteArrays()[0]);
    if (this == OBJECT_GUID && bytes.remaining() == UUID_BYTES) {
      uuid = new UUID(swapFields(bytes.getLong()), bytes.getLong()).toString();
    }
    var id = Principal.LDAP_NAME_PREFIX + uuid;
    return id.matches(Principal.LDAP_NAME_SYNTAX) ? id : null;
  }

  Filter filterFor(String id) {
    var text = id.substring(Principal.LDAP_NAME_PREFIX.length());
    if (this == ENTRY_UUID) {
      return Filter.createEqualityFilter(attribute, text);
    }
    var uuid = UUID.fromString(text);
    var bytes =
        ByteBuffer.allocate(UUID_BYTES)
            .putLong(swapFields(uuid.getMostSignificantBits()))
            .putLong(uuid.getLeastSignificantBits());
    return Filter.createEqualityFilter(attribute, bytes.array());
  }

  /// A GUID stores its first three fields in little-endian order.
  private static long swapFields(long bits) {
    return ((long) Integer.reverseBytes((int) (bits >>> 32)) << 32)
        | (Short.toUnsignedLong(Short.reverseBytes((short) (bits >>> 16))) << 16)
        | Short.toUnsignedLong(Short.reverseBytes((short) bits));
  }
}
