/// Tree definitions, their validation, and the cached health of their origins.
@NullMarked
package io.kintsugi.storage.tree.registry;

import org.jspecify.annotations.NullMarked;
