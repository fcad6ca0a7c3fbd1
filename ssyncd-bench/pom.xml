<?xml version="1.0" encoding="UTF-8"?>
<project xmlns="http://maven.apache.org/POM/4.0.0"
         xmlns:xsi="http://www.w3.org/2001/XMLSchema-instance"
         xsi:schemaLocation="http://maven.apache.org/POM/4.0.0 http://maven.apache.org/xsd/maven-4.0.0.xsd">
  <modelVersion>4.0.0</modelVersion>
  <parent>
    <groupId>io.ssyncd</groupId>
    <artifactId>ssyncd</artifactId>
    <version>2.0.0</version>
  </parent>
  <artifactId>ssyncd-bench</artifactId>
  <description>Benchmarks: JMH for the parts, and the whole as three daemon processes.</description>

  <properties>
    <ssyncd.module>ssyncd.bench</ssyncd.module>
  </properties>

  <dependencies>
    <dependency>
      <groupId>io.ssyncd</groupId>
      <artifactId>ssyncd-raft</artifactId>
    </dependency>
    <dependency>
      <groupId>io.ssyncd</groupId>
      <artifactId>ssyncd-sources</artifactId>
    </dependency>
    <dependency>
      <groupId>io.ssyncd</groupId>
      <artifactId>ssyncd-sinks</artifactId>
    </dependency>
    <dependency>
      <groupId>io.ssyncd</groupId>
      <artifactId>ssyncd-cli</artifactId>
    </dependency>
    <dependency>
      <groupId>io.ssyncd</groupId>
      <artifactId>ssyncd-pound-simulator</artifactId>
    </dependency>
    <dependency>
      <groupId>io.ssyncd</groupId>
      <artifactId>ssyncd-testkit</artifactId>
    </dependency>
    <dependency>
      <groupId>org.openjdk.jmh</groupId>
      <artifactId>jmh-core</artifactId>
    </dependency>
    <dependency>
      <groupId>com.fasterxml.jackson.core</groupId>
      <artifactId>jackson-databind</artifactId>
    </dependency>
    <dependency>
      <groupId>org.slf4j</groupId>
      <artifactId>slf4j-api</artifactId>
    </dependency>
    <dependency>
      <groupId>org.awaitility</groupId>
      <artifactId>awaitility</artifactId>
      <scope>compile</scope>
    </dependency>
  </dependencies>

  <build>
    <plugins>
      <plugin>
        <groupId>org.apache.maven.plugins</groupId>
        <artifactId>maven-compiler-plugin</artifactId>
        <configuration>
          <annotationProcessorPaths combine.children="append">
            <path>
              <groupId>org.openjdk.jmh</groupId>
              <artifactId>jmh-generator-annprocess</artifactId>
              <version>${jmh.version}</version>
            </path>
          </annotationProcessorPaths>
        </configuration>
      </plugin>
    </plugins>
  </build>
</project>
