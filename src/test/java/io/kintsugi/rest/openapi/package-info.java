@NullMarked
package io.kintsugi.rest.openapi;

import org.jspecify.annotations.NullMarked;
