@NullMarked
package io.kintsugi.rest.grpc;

import org.jspecify.annotations.NullMarked;
