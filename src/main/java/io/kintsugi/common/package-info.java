/// Libraries that several features share, with one package per concern.
@NullMarked
package io.kintsugi.common;

import org.jspecify.annotations.NullMarked;
