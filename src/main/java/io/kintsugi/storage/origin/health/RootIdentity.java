package io.kintsugi.storage.origin.health;

import io.kintsugi.storage.driver.DriverException;
import io.kintsugi.storage.driver.SizedIdentity;
import io.kintsugi.storage.driver.StorageDriver;
import java.util.List;

/// Recognizes the root of a file origin. The catalog stores one key on each line, and any of them
/// may match.
///
/// @param key may hold a device number. Earlier releases stored it in any case
/// @param lastingKeys see [StorageDriver#lastingKeys]
public record RootIdentity(String key, List<String> lastingKeys) {
  public RootIdentity {
    lastingKeys = List.copyOf(lastingKeys);
  }

  /// Blocks.
  static RootIdentity read(StorageDriver driver) throws DriverException {
    return new RootIdentity(driver.identity().key(), driver.lastingKeys());
  }

  /// Like [#matches], but reads the lasting keys only if it needs them. Blocks.
  public static boolean isRootOf(StorageDriver driver, String stored) throws DriverException {
    var key = driver.identity().key();
    return contains(stored, key) || new RootIdentity(key, driver.lastingKeys()).matches(stored);
  }

  public boolean matches(String stored) {
    return contains(stored, key) || lastingKeys.stream().anyMatch(each -> contains(stored, each));
  }

  public String toStored() {
    return lastingKeys.isEmpty() ? key : String.join("\n", lastingKeys);
  }

  private static boolean contains(String stored, String key) {
    var known = SizedIdentity.parse(stored);
    var found = SizedIdentity.parse(key);
    return known.acceptsCapacityOf(found)
        && ("\n" + known.key() + "\n").contains("\n" + found.key() + "\n");
  }
}
