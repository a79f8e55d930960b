/// Reading and writing objects and trees on the origins.
@NullMarked
package io.kintsugi.storage;

import org.jspecify.annotations.NullMarked;
