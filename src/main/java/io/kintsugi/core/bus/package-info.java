/// Typed requests and events on top of the Vert.x event bus.
@NullMarked
package io.kintsugi.core.bus;

import org.jspecify.annotations.NullMarked;
