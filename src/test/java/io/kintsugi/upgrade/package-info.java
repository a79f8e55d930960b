/// Checks that the previous release can run beside this build, and that its interfaces remain.
@NullMarked
package io.kintsugi.upgrade;

import org.jspecify.annotations.NullMarked;
