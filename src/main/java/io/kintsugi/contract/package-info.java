/// The addresses and messages of the event bus, which are all that features know of each other.
@NullMarked
package io.kintsugi.contract;

import org.jspecify.annotations.NullMarked;
