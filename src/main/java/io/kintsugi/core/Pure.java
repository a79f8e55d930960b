package io.kintsugi.core;

/// Marks a type whose results depend only on its inputs. It must not use Vert.x, files or the
/// clock.
public @interface Pure {}
