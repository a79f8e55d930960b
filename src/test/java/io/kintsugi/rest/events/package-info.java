@NullMarked
package io.kintsugi.rest.events;

import org.jspecify.annotations.NullMarked;
