/// Manages the lifecycle of origins: definitions, deployment, draining and removal.
@NullMarked
package io.kintsugi.storage.origin.registry;

import org.jspecify.annotations.NullMarked;
