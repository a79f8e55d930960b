/// Turns the change log into bucket events, and stores their targets, rules and backlogs.
@NullMarked
package io.kintsugi.metadata.catalog.notification;

import org.jspecify.annotations.NullMarked;
