/// Manages the targets of bucket notifications, and delivers their events.
@NullMarked
package io.kintsugi.alert.event;

import org.jspecify.annotations.NullMarked;
