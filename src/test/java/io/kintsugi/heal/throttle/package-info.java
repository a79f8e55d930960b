@NullMarked
package io.kintsugi.heal.throttle;

import org.jspecify.annotations.NullMarked;
