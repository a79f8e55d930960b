/// The notification configuration of buckets, and the streams of their events.
@NullMarked
package io.kintsugi.gateway.s3.notification;

import org.jspecify.annotations.NullMarked;
