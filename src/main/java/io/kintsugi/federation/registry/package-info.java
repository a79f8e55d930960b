/// Tree definitions, their validation, and the cached health of their origins.
@NullMarked
package io.kintsugi.federation.registry;

import org.jspecify.annotations.NullMarked;
