/// Retention policies and the sweeps that apply them.
@NullMarked
package io.kintsugi.contract.retention;

import org.jspecify.annotations.NullMarked;
