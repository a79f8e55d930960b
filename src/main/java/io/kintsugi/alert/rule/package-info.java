/// Rule definitions and their evaluation, without I/O.
@NullMarked
package io.kintsugi.alert.rule;

import org.jspecify.annotations.NullMarked;
