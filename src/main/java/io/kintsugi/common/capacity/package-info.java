/// What the pool can store under its placement rules, and which layouts it can give its buckets.
@NullMarked
package io.kintsugi.common.capacity;

import org.jspecify.annotations.NullMarked;
