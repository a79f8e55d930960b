/// Synchronizes user files between origins by transferring only the chunks that differ.
@NullMarked
package io.kintsugi.storage.origin.sync;

import org.jspecify.annotations.NullMarked;
