@NullMarked
package io.kintsugi.rest.resource;

import org.jspecify.annotations.NullMarked;
