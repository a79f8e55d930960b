/// Timeouts that follow the progress of a connection to another server.
@NullMarked
package io.kintsugi.common.network;

import org.jspecify.annotations.NullMarked;
