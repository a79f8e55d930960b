/// Limits on the connections of all HTTP listeners.
@NullMarked
package io.kintsugi.gateway.web.connection;

import org.jspecify.annotations.NullMarked;
