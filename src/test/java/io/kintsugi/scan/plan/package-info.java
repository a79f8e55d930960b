@NullMarked
package io.kintsugi.scan.plan;

import org.jspecify.annotations.NullMarked;
