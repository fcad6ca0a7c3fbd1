<!--
  With -d, the daemon logs to the file in SSYNCD_LOG_FILE, and keeps three rotated files.
-->
<configuration>
  <statusListener class="ch.qos.logback.core.status.NopStatusListener"/>
  <conversionRule conversionWord="msg" class="io.ssyncd.cli.LogText"/>
  <appender name="FILE" class="ch.qos.logback.core.rolling.RollingFileAppender">
    <file>${SSYNCD_LOG_FILE}</file>
    <rollingPolicy class="ch.qos.logback.core.rolling.FixedWindowRollingPolicy">
      <fileNamePattern>${SSYNCD_LOG_FILE}.%i</fileNamePattern>
      <minIndex>1</minIndex>
      <maxIndex>3</maxIndex>
    </rollingPolicy>
    <triggeringPolicy class="ch.qos.logback.core.rolling.SizeBasedTriggeringPolicy">
      <maxFileSize>8MB</maxFileSize>
    </triggeringPolicy>
    <encoder>
      <pattern>%d{yyyy-MM-dd'T'HH:mm:ss.SSSXXX} %-5level %logger{0}: %msg%n</pattern>
    </encoder>
  </appender>
  <logger name="io.ssyncd" level="${ssyncd.log:-INFO}"/>
  <logger name="io.atomix" level="${ssyncd.log.atomix:-ERROR}"/>
  <!-- Atomix logs role changes under the name of this subclass. The daemon logs them itself. -->
  <logger name="io.ssyncd.log.atomix.ServerContext" level="${ssyncd.log.atomix:-ERROR}"/>
  <logger name="io.ssyncd.log.atomix.storage.EntryApplier" level="${ssyncd.log.atomix:-ERROR}"/>
  <logger name="io.netty" level="ERROR"/>
  <root level="WARN">
    <appender-ref ref="FILE"/>
  </root>
</configuration>
