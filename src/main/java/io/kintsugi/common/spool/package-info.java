/// Temporary files for request bodies that cannot be stored yet.
@NullMarked
package io.kintsugi.common.spool;

import org.jspecify.annotations.NullMarked;
