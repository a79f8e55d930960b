/// Manages the targets of bucket notifications, and delivers their events.
@NullMarked
package io.kintsugi.monitoring.alert.event;

import org.jspecify.annotations.NullMarked;
