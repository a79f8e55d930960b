package io.kintsugi.testing;

import java.lang.annotation.ElementType;
import java.lang.annotation.Inherited;
import java.lang.annotation.Retention;
import java.lang.annotation.RetentionPolicy;
import java.lang.annotation.Target;

/// Declares the logged errors that a test class causes on purpose; see [UnexpectedErrorCheck].
@Inherited
@Target(ElementType.TYPE)
@Retention(RetentionPolicy.RUNTIME)
public @interface ExpectedErrors {
  /// Regular expressions, searched for in `During TEST: MESSAGE` and the stack trace.
  String[] value();
}
