/// The REST gateway. It translates HTTP requests into bus calls and holds no persistent state.
@NullMarked
package io.kintsugi.gateway.rest;

import org.jspecify.annotations.NullMarked;
