@NullMarked
package io.kintsugi.origin.registry;

import org.jspecify.annotations.NullMarked;
