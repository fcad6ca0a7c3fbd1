<?xml version="1.0" encoding="UTF-8"?>
<project xmlns="http://maven.apache.org/POM/4.0.0"
         xmlns:xsi="http://www.w3.org/2001/XMLSchema-instance"
         xsi:schemaLocation="http://maven.apache.org/POM/4.0.0 http://maven.apache.org/xsd/maven-4.0.0.xsd">
  <modelVersion>4.0.0</modelVersion>
  <parent>
    <groupId>io.ssyncd</groupId>
    <artifactId>ssyncd</artifactId>
    <version>1.3.0</version>
  </parent>
  <artifactId>ssyncd-sources</artifactId>
  <description>Where sessions come from: Pound and xt_recent, with the protocol and format that sinks share.</description>

  <properties>
    <ssyncd.module>ssyncd.sources</ssyncd.module>
    <ssyncd.test.forks>4</ssyncd.test.forks>
    <!-- For the fuzz tests: with 0, libFuzzer chooses a seed. -->
    <ssyncd.seed>0</ssyncd.seed>
  </properties>

  <dependencies>
    <dependency>
      <groupId>io.ssyncd</groupId>
      <artifactId>ssyncd-raft</artifactId>
    </dependency>
    <dependency>
      <groupId>com.github.jnr</groupId>
      <artifactId>jnr-unixsocket</artifactId>
    </dependency>
    <dependency>
      <groupId>org.slf4j</groupId>
      <artifactId>slf4j-api</artifactId>
    </dependency>
    <dependency>
      <groupId>io.ssyncd</groupId>
      <artifactId>ssyncd-pound-simulator</artifactId>
      <scope>test</scope>
    </dependency>
    <dependency>
      <groupId>io.ssyncd</groupId>
      <artifactId>ssyncd-testkit</artifactId>
      <scope>test</scope>
    </dependency>
    <dependency>
      <groupId>com.code-intelligence</groupId>
      <artifactId>jazzer-junit</artifactId>
      <scope>test</scope>
    </dependency>
  </dependencies>

  <build>
    <plugins>
      <plugin>
        <groupId>org.apache.maven.plugins</groupId>
        <artifactId>maven-source-plugin</artifactId>
      </plugin>
      <plugin>
        <groupId>org.apache.maven.plugins</groupId>
        <artifactId>maven-javadoc-plugin</artifactId>
      </plugin>
    </plugins>
  </build>

  <profiles>
    <profile>
      <!--
        The fuzz tests (classes *Fuzz) search for new inputs after the ordinary tests, each for
        ssyncd.fuzz.duration, which goes before the maxDuration that bounds it elsewhere. Jazzer fuzzes one test a JVM and skips the others, so: one
        @FuzzTest a class, one JVM a class. Not run when single tests are named with -Dtest.
      -->
      <id>fuzz</id>
      <activation>
        <property>
          <name>!test</name>
        </property>
      </activation>
      <build>
        <plugins>
          <plugin>
            <groupId>org.apache.maven.plugins</groupId>
            <artifactId>maven-surefire-plugin</artifactId>
            <executions>
              <execution>
                <id>fuzz</id>
                <goals>
                  <goal>test</goal>
                </goals>
                <configuration>
                  <skip>${ssyncd.fuzz.skip}</skip>
                  <includes>
                    <include>**/*Fuzz.java</include>
                  </includes>
                  <reuseForks>false</reuseForks>
                  <systemPropertyVariables>
                    <jazzer.max_duration>${ssyncd.fuzz.duration}</jazzer.max_duration>
                    <!-- libFuzzer's command line. -->
                    <jazzer.internal.arg.0>jazzer</jazzer.internal.arg.0>
                    <jazzer.internal.arg.1>-seed=${ssyncd.seed}</jazzer.internal.arg.1>
                  </systemPropertyVariables>
                  <environmentVariables>
                    <JAZZER_FUZZ>1</JAZZER_FUZZ>
                  </environmentVariables>
                  <argLine>-Xmx${ssyncd.test.heap} ${ssyncd.test.jvm} ${ssyncd.fuzz.jvm}</argLine>
                </configuration>
              </execution>
            </executions>
          </plugin>
        </plugins>
      </build>
    </profile>
  </profiles>
</project>
