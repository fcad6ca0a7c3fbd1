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
  <artifactId>ssyncd-testkit</artifactId>
  <description>Test support: real processes, network namespaces, private mounts.</description>

  <properties>
    <ssyncd.module>ssyncd.testkit</ssyncd.module>
  </properties>

  <dependencies>
    <dependency>
      <groupId>io.ssyncd</groupId>
      <artifactId>ssyncd-raft</artifactId>
    </dependency>
    <dependency>
      <groupId>io.ssyncd</groupId>
      <artifactId>ssyncd-pound-simulator</artifactId>
    </dependency>
    <dependency>
      <groupId>org.junit.jupiter</groupId>
      <artifactId>junit-jupiter-api</artifactId>
      <scope>provided</scope>
    </dependency>
    <dependency>
      <groupId>org.assertj</groupId>
      <artifactId>assertj-core</artifactId>
      <scope>compile</scope>
    </dependency>
    <dependency>
      <groupId>org.awaitility</groupId>
      <artifactId>awaitility</artifactId>
      <scope>compile</scope>
    </dependency>
    <dependency>
      <groupId>com.fasterxml.jackson.core</groupId>
      <artifactId>jackson-databind</artifactId>
    </dependency>
    <dependency>
      <groupId>com.github.jnr</groupId>
      <artifactId>jnr-unixsocket</artifactId>
    </dependency>
    <dependency>
      <groupId>org.slf4j</groupId>
      <artifactId>slf4j-api</artifactId>
    </dependency>
  </dependencies>
</project>
