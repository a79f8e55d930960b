/// The base class of the verticles that a node deploys.
@NullMarked
package io.kintsugi.common.verticle;

import org.jspecify.annotations.NullMarked;
