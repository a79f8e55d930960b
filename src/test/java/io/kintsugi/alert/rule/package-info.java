@NullMarked
package io.kintsugi.alert.rule;

import org.jspecify.annotations.NullMarked;
