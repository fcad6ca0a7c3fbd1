<!--
  The daemon logs to standard error, where systemd takes it; the tool and the demo say little.
  Another file: SSYNCD_JAVA_OPTS=-Dlogback.configurationFile=/etc/ssyncd/logback.xml
  It should have the conversionRule too: without it, names of others could begin lines of their own.
-->
<configuration>
  <statusListener class="ch.qos.logback.core.status.NopStatusListener"/>
  <conversionRule conversionWord="msg" class="io.ssyncd.cli.LogText"/>
  <appender name="ERR" class="ch.qos.logback.core.ConsoleAppender">
    <target>System.err</target>
    <encoder>
      <pattern>%d{yyyy-MM-dd'T'HH:mm:ss.SSSXXX} %-5level %logger{0}: %msg%n</pattern>
    </encoder>
  </appender>
  <logger name="io.ssyncd" level="${ssyncd.log:-INFO}"/>
  <!-- What Atomix warns of (a member that does not answer, a slow election) our own lines say. -->
  <logger name="io.atomix" level="${ssyncd.log.atomix:-ERROR}"/>
  <!-- Atomix logs role changes under the name of this subclass. The daemon logs them itself. -->
  <logger name="io.ssyncd.log.atomix.ServerContext" level="${ssyncd.log.atomix:-ERROR}"/>
  <logger name="io.netty" level="ERROR"/>
  <root level="WARN">
    <appender-ref ref="ERR"/>
  </root>
</configuration>
