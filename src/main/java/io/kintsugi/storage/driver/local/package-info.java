/// Drivers for local and mounted file systems, with Linux support for direct I/O and file system
/// identification.
@NullMarked
package io.kintsugi.storage.driver.local;

import org.jspecify.annotations.NullMarked;
