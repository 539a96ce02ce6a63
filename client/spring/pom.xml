<?xml version="1.0" encoding="UTF-8"?>
<!-- SPDX-License-Identifier: Apache-2.0 -->
<!-- The starter for Spring Boot 3 and 4. Install ../java first. -->
<project xmlns="http://maven.apache.org/POM/4.0.0">
  <modelVersion>4.0.0</modelVersion>
  <groupId>dev.datum</groupId>
  <artifactId>datum-spring-boot-starter</artifactId>
  <version>0.5.0</version>

  <properties>
    <!-- Applications on Java 17 use earlier releases, and must be able to upgrade. -->
    <maven.compiler.release>17</maven.compiler.release>
    <!-- Spring binds a record by the names of its parameters. -->
    <maven.compiler.parameters>true</maven.compiler.parameters>
    <project.build.sourceEncoding>UTF-8</project.build.sourceEncoding>
    <boot3.version>3.5.16</boot3.version>
    <boot4.version>4.2.1</boot4.version>
  </properties>

  <dependencies>
    <dependency>
      <groupId>dev.datum</groupId>
      <artifactId>datum-config</artifactId>
      <version>${project.version}</version>
    </dependency>
    <!-- The application brings its own version of the rest. -->
    <dependency>
      <groupId>org.springframework.boot</groupId>
      <artifactId>spring-boot-autoconfigure</artifactId>
      <version>${boot3.version}</version>
      <scope>provided</scope>
    </dependency>
    <dependency>
      <groupId>org.springframework.boot</groupId>
      <artifactId>spring-boot-actuator</artifactId>
      <version>${boot3.version}</version>
      <scope>provided</scope>
    </dependency>
    <dependency>
      <groupId>org.springframework.boot</groupId>
      <artifactId>spring-boot-health</artifactId>
      <version>${boot4.version}</version>
      <scope>provided</scope>
    </dependency>
    <dependency>
      <groupId>jakarta.validation</groupId>
      <artifactId>jakarta.validation-api</artifactId>
      <version>3.0.2</version>
      <scope>provided</scope>
    </dependency>
  </dependencies>

  <build>
    <plugins>
      <plugin>
        <artifactId>maven-resources-plugin</artifactId>
        <version>3.5.0</version>
        <executions>
          <execution>
            <id>earlier-versions</id>
            <phase>package</phase>
            <goals><goal>copy-resources</goal></goals>
            <configuration>
              <outputDirectory>${project.build.directory}</outputDirectory>
              <resources>
                <resource>
                  <directory>src/main/poms</directory>
                  <filtering>true</filtering>
                </resource>
              </resources>
            </configuration>
          </execution>
        </executions>
      </plugin>
      <plugin>
        <artifactId>maven-compiler-plugin</artifactId>
        <version>3.16.0</version>
      </plugin>
      <plugin>
        <artifactId>maven-install-plugin</artifactId>
        <version>3.2.0</version>
        <configuration>
          <file>${project.build.directory}/${project.build.finalName}.jar</file>
        </configuration>
        <executions>
          <!-- Applications that name an earlier version get this jar. -->
          <execution>
            <id>version-0.3</id>
            <phase>install</phase>
            <goals><goal>install-file</goal></goals>
            <configuration><pomFile>${project.build.directory}/version-0.3.pom</pomFile></configuration>
          </execution>
          <execution>
            <id>version-0.4</id>
            <phase>install</phase>
            <goals><goal>install-file</goal></goals>
            <configuration><pomFile>${project.build.directory}/version-0.4.pom</pomFile></configuration>
          </execution>
        </executions>
      </plugin>
    </plugins>
  </build>

  <profiles>
    <profile>
      <!-- `tools/dev package` deploys with this into a folder. -->
      <id>repository</id>
      <build>
        <plugins>
          <plugin>
            <artifactId>maven-source-plugin</artifactId>
            <version>3.5.0</version>
            <executions><execution><goals><goal>jar-no-fork</goal></goals></execution></executions>
          </plugin>
          <plugin>
            <artifactId>maven-javadoc-plugin</artifactId>
            <version>3.12.0</version>
            <configuration><doclint>none</doclint><quiet>true</quiet></configuration>
            <executions><execution><goals><goal>jar</goal></goals></execution></executions>
          </plugin>
          <plugin>
            <artifactId>maven-deploy-plugin</artifactId>
            <version>3.2.0</version>
          </plugin>
        </plugins>
      </build>
    </profile>
  </profiles>
</project>
