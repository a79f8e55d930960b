/// Background work that finds damage, repairs it and frees space.
@NullMarked
package io.kintsugi.maintenance;

import org.jspecify.annotations.NullMarked;
