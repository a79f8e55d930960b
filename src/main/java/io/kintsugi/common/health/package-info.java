/// The health of a node's components, as both the status endpoints and the alert rules see it.
@NullMarked
package io.kintsugi.common.health;

import org.jspecify.annotations.NullMarked;
