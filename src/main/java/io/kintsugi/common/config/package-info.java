/// Loads and validates startup configuration from flags, environment variables, `kintsugi.toml` and
/// `verticles.json`.
@NullMarked
package io.kintsugi.common.config;

import org.jspecify.annotations.NullMarked;
