<!--
  The daemon logs to standard error, which systemd sends to the journal.
  To use your own file, set SSYNCD_JAVA_OPTS=-Dlogback.configurationFile=/etc/ssyncd/logback.xml.
  Keep the conversionRule for msg in it. Without that rule, untrusted text could forge log lines.
-->
<configuration>
  <statusListener class="ch.qos.logback.core.status.NopStatusListener"/>
  <conversionRule conversionWord="msg" class="io.ssyncd.cli.LogText"/>
  <conversionRule conversionWord="priority" class="io.ssyncd.cli.JournalPriority"/>
  <appender name="ERR" class="ch.qos.logback.core.ConsoleAppender">
    <target>System.err</target>
    <encoder>
      <pattern>%priority%d{yyyy-MM-dd'T'HH:mm:ss.SSSXXX} %-5level %logger{0}: %msg%n</pattern>
    </encoder>
  </appender>
  <logger name="io.ssyncd" level="${ssyncd.log:-INFO}"/>
  <!-- The daemon itself logs unreachable members and elections, so Atomix need not. -->
  <logger name="io.atomix" level="${ssyncd.log.atomix:-ERROR}"/>
  <!-- Atomix logs role changes under the name of this subclass. The daemon logs them itself. -->
  <logger name="io.ssyncd.log.atomix.ServerContext" level="${ssyncd.log.atomix:-ERROR}"/>
  <logger name="io.ssyncd.log.atomix.storage.EntryApplier" level="${ssyncd.log.atomix:-ERROR}"/>
  <logger name="io.netty" level="ERROR"/>
  <root level="WARN">
    <appender-ref ref="ERR"/>
  </root>
</configuration>
