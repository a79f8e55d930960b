/// Upgrades, and stores of earlier releases.
@NullMarked
package io.kintsugi.e2e.upgrade;

import org.jspecify.annotations.NullMarked;
