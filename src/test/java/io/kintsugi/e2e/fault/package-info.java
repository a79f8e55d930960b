/// Kills, power cuts, overload and long runs.
@NullMarked
package io.kintsugi.e2e.fault;

import org.jspecify.annotations.NullMarked;
