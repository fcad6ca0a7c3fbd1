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
  <artifactId>ssyncd-pound-simulator</artifactId>
  <description>A Pound simulator that speaks the session protocol and crashes on the same input as the real Pound.</description>

  <properties>
    <ssyncd.module>ssyncd.pound.simulator</ssyncd.module>
  </properties>
</project>
