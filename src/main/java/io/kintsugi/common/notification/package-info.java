/// The JSON form of bucket events.
@NullMarked
package io.kintsugi.common.notification;

import org.jspecify.annotations.NullMarked;
