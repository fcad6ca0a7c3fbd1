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
  <artifactId>ssyncd-tests</artifactId>
  <description>System tests: real daemons from the distribution. Holds no product code.</description>

  <properties>
    <ssyncd.module>ssyncd.tests</ssyncd.module>
    <skipTests>false</skipTests>
    <!-- It has no jar. -->
    <maven.install.skip>true</maven.install.skip>
    <maven.deploy.skip>true</maven.deploy.skip>
  </properties>

  <dependencies>
    <dependency>
      <groupId>io.ssyncd</groupId>
      <artifactId>ssyncd-cli</artifactId>
      <scope>test</scope>
    </dependency>
    <dependency>
      <groupId>io.ssyncd</groupId>
      <artifactId>ssyncd-testkit</artifactId>
      <scope>test</scope>
    </dependency>
    <dependency>
      <groupId>io.ssyncd</groupId>
      <artifactId>ssyncd-bench</artifactId>
      <scope>test</scope>
    </dependency>
    <dependency>
      <groupId>com.tngtech.archunit</groupId>
      <artifactId>archunit-junit5</artifactId>
      <scope>test</scope>
    </dependency>
  </dependencies>

  <build>
    <plugins>
      <plugin>
        <groupId>org.apache.maven.plugins</groupId>
        <artifactId>maven-surefire-plugin</artifactId>
        <executions>
          <execution>
            <!-- Not in `mvn test`, which leaves no distribution, or an old one, to start. -->
            <id>default-test</id>
            <phase>package</phase>
            <configuration>
              <environmentVariables>
                <!--
                  Daemons start and die by the dozen: the second compiler tier would cost more than it
                  gives. Tests of what the distribution's own flags do set this empty.
                -->
                <SSYNCD_JAVA_OPTS>-XX:TieredStopAtLevel=1</SSYNCD_JAVA_OPTS>
              </environmentVariables>
            </configuration>
          </execution>
        </executions>
      </plugin>
      <plugin>
        <groupId>org.apache.maven.plugins</groupId>
        <artifactId>maven-jar-plugin</artifactId>
        <configuration>
          <skipIfEmpty>true</skipIfEmpty>
        </configuration>
      </plugin>
    </plugins>
  </build>

  <profiles>
    <profile>
      <id>all-tests</id>
      <activation>
        <property>
          <name>ssyncd.tests</name>
          <value>all</value>
        </property>
      </activation>
      <build>
        <plugins>
          <plugin>
            <groupId>org.apache.maven.plugins</groupId>
            <artifactId>maven-surefire-plugin</artifactId>
            <executions>
              <execution>
                <id>default-test</id>
                <configuration>
                  <excludedGroups>datasets</excludedGroups>
                </configuration>
              </execution>
              <execution>
                <!-- btrfs beside ZFS, and nothing else: six daemons and three zfs-fuse keep two processors busy. -->
                <id>datasets</id>
                <phase>package</phase>
                <goals>
                  <goal>test</goal>
                </goals>
                <configuration>
                  <groups>datasets &amp; !soak</groups>
                  <includes>**/data/*Test.java</includes>
                  <forkCount>2</forkCount>
                  <argLine>-Xmx${ssyncd.test.heap} ${ssyncd.test.jvm} -XX:TieredStopAtLevel=1 -XX:+UseSerialGC</argLine>
                </configuration>
              </execution>
            </executions>
          </plugin>
        </plugins>
      </build>
    </profile>
    <profile>
      <id>soak-tests</id>
      <activation>
        <property>
          <name>ssyncd.tests</name>
          <value>soak</value>
        </property>
      </activation>
      <build>
        <plugins>
          <plugin>
            <groupId>org.apache.maven.plugins</groupId>
            <artifactId>maven-surefire-plugin</artifactId>
            <executions>
              <execution>
                <id>default-test</id>
                <configuration>
                  <excludes>**/SoakTest.java</excludes>
                </configuration>
              </execution>
              <execution>
                <!-- SoakTest runs alone, because it limits stalls, and its traffic needs most of two cores. -->
                <id>soak-alone</id>
                <phase>package</phase>
                <goals>
                  <goal>test</goal>
                </goals>
                <configuration>
                  <includes>**/SoakTest.java</includes>
                </configuration>
              </execution>
            </executions>
          </plugin>
        </plugins>
      </build>
    </profile>
  </profiles>
</project>
