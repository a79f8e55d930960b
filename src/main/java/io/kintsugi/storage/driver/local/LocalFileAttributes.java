package io.kintsugi.storage.driver.local;

import io.kintsugi.contract.origin.UserFileAttributes;
import java.io.IOException;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.Objects;
import java.util.function.Predicate;
import org.jspecify.annotations.Nullable;
import org.slf4j.Logger;
import org.slf4j.LoggerFactory;

/// Reads and writes the ownership, mode, ACLs and extended attributes of local files.
final class LocalFileAttributes {
  private static final Logger LOG = LoggerFactory.getLogger(LocalFileAttributes.class);

  private LocalFileAttributes() {}

  static UserFileAttributes read(PathHandle file) throws IOException {
    var path = file.path();
    var unix = Files.readAttributes(path, "unix:mode,uid,gid");
    return new UserFileAttributes(
        (Integer) Objects.requireNonNull(unix.get("mode")) & UserFileAttributes.MODE_BITS,
        (Integer) unix.get("uid"),
        (Integer) unix.get("gid"),
        ExtendedAttributes.readAll(path));
  }

  /// The steps are ordered so that a refused one leaves less access, never more.
  ///
  /// @param hiddenAcl whether the file may have inherited an ACL that cannot be removed
  static void write(PathHandle file, UserFileAttributes attributes, boolean hiddenAcl) {
    var path = file.path();
    boolean sameGroup = trySet(path, "unix:gid", attributes.gid());
    boolean sameOwner = trySet(path, "unix:uid", attributes.uid());
    setExtended(path, attributes, name -> !UserFileAttributes.isAcl(name));
    // An ACL inherited from the directory would take effect with the mode's group bits.
    ExtendedAttributes.remove(path, UserFileAttributes.POSIX_ACL);
    int mode = attributes.safeMode(sameOwner, sameGroup);
    trySet(path, "unix:mode", hiddenAcl ? UserFileAttributes.limitMask(mode) : mode);
    if (sameGroup) {
      setExtended(
          path,
          attributes,
          name -> UserFileAttributes.isAcl(name) && !name.equals(UserFileAttributes.UNKNOWN_ACL));
    }
  }

  private static void setExtended(
      Path path, UserFileAttributes attributes, Predicate<String> filter) {
    attributes
        .extended()
        .forEach((name, value) -> {
          if (filter.test(name) && !ExtendedAttributes.set(path, name, value)) {
            LOG.debug("Failed to set file attribute path={} attribute={}", path, name);
          }
        });
  }

  private static boolean trySet(Path path, String attribute, @Nullable Integer value) {
    if (value == null) {
      return false;
    }
    try {
      if (!value.equals(Files.getAttribute(path, attribute))) {
        Files.setAttribute(path, attribute, value);
      }
      return true;
    } catch (IOException e) {
      LOG.debug("Failed to set file attribute path={} attribute={}", path, attribute, e);
      return false;
    }
  }
}
