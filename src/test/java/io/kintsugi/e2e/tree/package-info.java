/// Trees and mounts.
@NullMarked
package io.kintsugi.e2e.tree;

import org.jspecify.annotations.NullMarked;
