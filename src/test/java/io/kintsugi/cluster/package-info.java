@NullMarked
package io.kintsugi.cluster;

import org.jspecify.annotations.NullMarked;
