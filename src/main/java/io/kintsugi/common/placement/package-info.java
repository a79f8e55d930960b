/// Failure domains of the pool, and the order in which origins are read.
@NullMarked
package io.kintsugi.common.placement;

import org.jspecify.annotations.NullMarked;
