/// Decides which notifications are due and sends them over each protocol.
@NullMarked
package io.kintsugi.monitoring.alert.delivery;

import org.jspecify.annotations.NullMarked;
