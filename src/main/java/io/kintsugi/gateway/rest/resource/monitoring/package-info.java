/// REST operations for health, metrics, alerts and notifications.
@NullMarked
package io.kintsugi.gateway.rest.resource.monitoring;

import org.jspecify.annotations.NullMarked;
