<?xml version="1.0" encoding="UTF-8"?>
<!-- The release archive. bin/kintsugi recognizes this layout by the jar in the top directory. -->
<assembly xmlns="http://maven.apache.org/ASSEMBLY/2.2.0"
          xmlns:xsi="http://www.w3.org/2001/XMLSchema-instance"
          xsi:schemaLocation="http://maven.apache.org/ASSEMBLY/2.2.0 https://maven.apache.org/xsd/assembly-2.2.0.xsd">
  <id>release</id>
  <files>
    <file><source>${project.build.directory}/kintsugi.jar</source><fileMode>0644</fileMode></file>
    <file><source>bin/kintsugi</source><outputDirectory>bin</outputDirectory><fileMode>0755</fileMode></file>
  </files>
  <fileSets>
    <fileSet>
      <directory>${project.basedir}</directory>
      <outputDirectory/>
      <fileMode>0644</fileMode>
      <directoryMode>0755</directoryMode>
      <includes>
        <include>bin/class-cache.sh</include>
        <include>bin/jdk.sh</include>
        <include>bin/minio.sh</include>
        <include>bin/*.options</include>
        <include>bin/extract.directives</include>
        <include>verticles.json</include>
        <include>LICENSE</include>
        <include>publisher.conf</include>
        <include>*.md</include>
        <include>docs/**</include>
        <include>deploy/**</include>
      </includes>
      <!-- The Compose guide generates a cluster's secrets here. -->
      <excludes><exclude>deploy/cluster/generated/**</exclude><exclude>deploy/cluster/secrets/**</exclude><exclude>docs/site/**</exclude></excludes>
    </fileSet>
    <fileSet>
      <directory>${project.basedir}/target/lib/postgresql</directory>
      <outputDirectory>lib/postgresql</outputDirectory>
    </fileSet>
  </fileSets>
  <dependencySets>
    <dependencySet>
      <outputDirectory>lib</outputDirectory>
      <useProjectArtifact>false</useProjectArtifact>
      <fileMode>0644</fileMode>
      <directoryMode>0755</directoryMode>
    </dependencySet>
  </dependencySets>
</assembly>
