/// Limits on the connections of all HTTP listeners.
@NullMarked
package io.kintsugi.web.connection;

import org.jspecify.annotations.NullMarked;
