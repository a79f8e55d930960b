@NullMarked
package io.kintsugi.federation.registry;

import org.jspecify.annotations.NullMarked;
