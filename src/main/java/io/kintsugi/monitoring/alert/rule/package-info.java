/// Rule definitions and their evaluation, without I/O.
@NullMarked
package io.kintsugi.monitoring.alert.rule;

import org.jspecify.annotations.NullMarked;
