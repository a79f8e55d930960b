/// Limits on concurrent work, and the client load that slows background work.
@NullMarked
package io.kintsugi.common.throttle;

import org.jspecify.annotations.NullMarked;
