/// Detects external changes to shard files, so that they can be verified before the next scan.
@NullMarked
package io.kintsugi.storage.origin.watch;

import org.jspecify.annotations.NullMarked;
