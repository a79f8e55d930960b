/// Mounts, symbolic links and private files of the local machine.
@NullMarked
package io.kintsugi.common.filesystem;

import org.jspecify.annotations.NullMarked;
