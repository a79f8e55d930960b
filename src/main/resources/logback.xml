<configuration>
  <!-- The node replaces this appender at startup; tests and the CLI keep it. -->
  <appender name="console" class="ch.qos.logback.core.ConsoleAppender">
    <target>System.err</target>
    <encoder><pattern>%d{ISO8601} %-5level %logger{0} %msg%n</pattern></encoder>
  </appender>
  <turboFilter class="io.kintsugi.core.diagnostics.LibraryLogFilter"/>
  <root level="info"><appender-ref ref="console"/></root>
  <logger name="io.netty" level="warn"/>
  <!-- At lower levels, the router logs URLs, which may contain credentials. -->
  <logger name="io.vertx" level="warn"/>
  <logger name="org.flywaydb" level="warn"/>
  <!-- The SFTP and SMB drivers report connection errors as origin faults. -->
  <logger name="org.apache.sshd" level="error"/>
  <logger name="com.hierynomus" level="off"/>
  <!-- The bridge logs a client's bad message or lost connection as a server error. -->
  <logger name="io.vertx.ext.web.handler.sockjs" level="off"/>
  <!-- PeerMonitor reports unreachable nodes once, instead of at every connection attempt. -->
  <logger name="com.hazelcast" level="error"/>
  <logger name="io.vertx.core.eventbus.impl.clustered" level="error"/>
  <!-- The analytics worker reports storage failures and membership changes itself. -->
  <logger name="org.apache.ratis" level="error"/>
</configuration>
