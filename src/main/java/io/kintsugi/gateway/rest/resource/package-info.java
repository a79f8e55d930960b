/// The REST operations, with one package per subject.
@NullMarked
package io.kintsugi.gateway.rest.resource;

import org.jspecify.annotations.NullMarked;
