<?xml version="1.0" encoding="UTF-8"?>
<project xmlns="http://maven.apache.org/POM/4.0.0">
  <modelVersion>4.0.0</modelVersion>
  <parent>
    <groupId>org.example.synod</groupId>
    <artifactId>synod-parent</artifactId>
    <version>0.11.0</version>
  </parent>
  <artifactId>synod-junit</artifactId>
  <description>A JUnit extension that starts a Synod member</description>

  <properties>
    <checkout>${project.basedir}/../../..</checkout>
    <module.name>synod.junit</module.name>
  </properties>

  <dependencies>
    <dependency>
      <groupId>org.example.synod</groupId>
      <artifactId>synod-client</artifactId>
      <version>${project.version}</version>
    </dependency>
    <dependency>
      <groupId>org.junit.jupiter</groupId>
      <artifactId>junit-jupiter-api</artifactId>
      <version>${junit.version}</version>
      <scope>provided</scope>
    </dependency>
  </dependencies>
</project>
