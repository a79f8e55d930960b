@NullMarked
package io.kintsugi.federation.maintenance;

import org.jspecify.annotations.NullMarked;
