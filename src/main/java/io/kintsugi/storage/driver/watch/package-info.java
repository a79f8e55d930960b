/// Detects external changes to directories, through native notifications or polling.
@NullMarked
package io.kintsugi.storage.driver.watch;

import org.jspecify.annotations.NullMarked;
