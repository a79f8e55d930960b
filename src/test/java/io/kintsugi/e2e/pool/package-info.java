/// Origins, and a pool that grows, shrinks or fills up.
@NullMarked
package io.kintsugi.e2e.pool;

import org.jspecify.annotations.NullMarked;
