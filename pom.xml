<?xml version="1.0" encoding="UTF-8"?>
<project xmlns="http://maven.apache.org/POM/4.0.0"
         xmlns:xsi="http://www.w3.org/2001/XMLSchema-instance"
         xsi:schemaLocation="http://maven.apache.org/POM/4.0.0 http://maven.apache.org/xsd/maven-4.0.0.xsd">
  <modelVersion>4.0.0</modelVersion>
  <groupId>io.kintsugi</groupId>
  <artifactId>kintsugi</artifactId>
  <version>1.0.0-rc.4-SNAPSHOT</version>
  <name>Kintsugi</name>
  <description>Self-healing object storage over the disks, shares and buckets that people already have</description>

  <properties>
    <maven.compiler.release>25</maven.compiler.release>
    <project.build.sourceEncoding>UTF-8</project.build.sourceEncoding>
    <vertx.version>5.2.3</vertx.version>
    <micrometer.version>1.18.1</micrometer.version>
    <jackson.version>2.23.1</jackson.version>
    <logback.version>1.6.10</logback.version>
    <flyway.version>13.15.0</flyway.version>
    <aws.version>2.61.10</aws.version>
    <sshd.version>2.21.0</sshd.version>
    <junit.version>6.1.3</junit.version>
    <errorprone.version>2.54.0</errorprone.version>
    <nullaway.version>0.14.4</nullaway.version>
    <protobuf.version>4.37.1</protobuf.version>
    <opentelemetry.version>1.69.1</opentelemetry.version>
    <ratis.version>3.3.0</ratis.version>
    <jmh.version>1.37</jmh.version>
    <release.format>tar.gz</release.format>
    <test.forks>3</test.forks>
    <test.reports>maven</test.reports>
    <it.excluded>long</it.excluded>
    <it.forks>2</it.forks>
    <coverage.agent/>
    <jvm.flags>@bin/compiler.options --add-modules=jdk.incubator.vector --enable-native-access=ALL-UNNAMED --sun-misc-unsafe-memory-access=allow</jvm.flags>
    <!-- Less CPU time for garbage collection and JIT compilation; see the directives file.
         Tests that measure the heap need a full collection to leave no dead objects. -->
    <test.jvm.flags>-Xms512m -Xmx1g -XX:+UseSerialGC -XX:MarkSweepDeadRatio=0 -XX:+UnlockDiagnosticVMOptions -XX:-DisplayVMOutput -XX:CompilerDirectivesFile=src/test/resources/jit-directives.json</test.jvm.flags>
  </properties>

  <dependencyManagement>
    <dependencies>
      <dependency><groupId>com.google.protobuf</groupId><artifactId>protobuf-bom</artifactId><version>${protobuf.version}</version><type>pom</type><scope>import</scope></dependency>
      <dependency><groupId>com.fasterxml.jackson</groupId><artifactId>jackson-bom</artifactId><version>${jackson.version}</version><type>pom</type><scope>import</scope></dependency>
      <dependency><groupId>io.micrometer</groupId><artifactId>micrometer-bom</artifactId><version>${micrometer.version}</version><type>pom</type><scope>import</scope></dependency>
      <!-- Newer than the versions that vertx-hazelcast and smbj ask for, which have security advisories. -->
      <dependency><groupId>com.hazelcast</groupId><artifactId>hazelcast</artifactId><version>5.7.0</version></dependency>
      <dependency><groupId>org.bouncycastle</groupId><artifactId>bc-jdk18on-bom</artifactId><version>1.87</version><type>pom</type><scope>import</scope></dependency>
      <dependency><groupId>io.vertx</groupId><artifactId>vertx-stack-depchain</artifactId><version>${vertx.version}</version><type>pom</type><scope>import</scope></dependency>
      <dependency><groupId>org.junit</groupId><artifactId>junit-bom</artifactId><version>${junit.version}</version><type>pom</type><scope>import</scope></dependency>
      <dependency><groupId>io.opentelemetry</groupId><artifactId>opentelemetry-bom</artifactId><version>${opentelemetry.version}</version><type>pom</type><scope>import</scope></dependency>
    </dependencies>
  </dependencyManagement>

  <dependencies>
    <dependency><groupId>io.vertx</groupId><artifactId>vertx-core</artifactId></dependency>
    <dependency><groupId>io.vertx</groupId><artifactId>vertx-web</artifactId></dependency>
    <dependency><groupId>io.vertx</groupId><artifactId>vertx-web-openapi-router</artifactId></dependency>
    <dependency><groupId>com.fasterxml.jackson.dataformat</groupId><artifactId>jackson-dataformat-yaml</artifactId></dependency>
    <dependency><groupId>io.vertx</groupId><artifactId>vertx-grpc-server</artifactId></dependency>
    <dependency><groupId>com.google.protobuf</groupId><artifactId>protobuf-java</artifactId></dependency>
    <dependency><groupId>com.google.crypto.tink</groupId><artifactId>tink</artifactId><version>1.24.0</version></dependency>
    <dependency><groupId>io.vertx</groupId><artifactId>vertx-grpc-client</artifactId><scope>test</scope></dependency>
    <dependency><groupId>io.vertx</groupId><artifactId>vertx-opentelemetry</artifactId></dependency>
    <dependency><groupId>io.opentelemetry</groupId><artifactId>opentelemetry-sdk-extension-autoconfigure</artifactId></dependency>
    <dependency><groupId>io.opentelemetry</groupId><artifactId>opentelemetry-exporter-otlp</artifactId><scope>runtime</scope>
      <exclusions><exclusion><groupId>io.opentelemetry</groupId><artifactId>opentelemetry-exporter-sender-okhttp</artifactId></exclusion></exclusions></dependency>
    <dependency><groupId>io.opentelemetry</groupId><artifactId>opentelemetry-exporter-sender-jdk</artifactId><scope>runtime</scope></dependency>
    <dependency><groupId>io.opentelemetry.proto</groupId><artifactId>opentelemetry-proto</artifactId><version>1.11.0-alpha</version><scope>test</scope></dependency>
    <dependency><groupId>org.webjars</groupId><artifactId>swagger-ui</artifactId><version>5.36.0</version><scope>runtime</scope></dependency>
    <dependency><groupId>io.netty</groupId><artifactId>netty-tcnative-boringssl-static</artifactId><scope>runtime</scope></dependency>
    <!-- Reads PEM keys and generates certificates. -->
    <dependency><groupId>org.bouncycastle</groupId><artifactId>bcpkix-jdk18on</artifactId></dependency>
    <dependency><groupId>io.vertx</groupId><artifactId>vertx-auth-oauth2</artifactId></dependency>
    <dependency><groupId>io.vertx</groupId><artifactId>vertx-circuit-breaker</artifactId></dependency>
    <dependency><groupId>io.vertx</groupId><artifactId>vertx-mail-client</artifactId></dependency>
    <dependency><groupId>io.vertx</groupId><artifactId>vertx-sql-client-templates</artifactId></dependency>
    <dependency><groupId>io.vertx</groupId><artifactId>vertx-pg-client</artifactId></dependency>
    <dependency><groupId>io.vertx</groupId><artifactId>vertx-hazelcast</artifactId></dependency>
    <dependency><groupId>io.vertx</groupId><artifactId>vertx-micrometer-metrics</artifactId></dependency>
    <dependency><groupId>io.micrometer</groupId><artifactId>micrometer-registry-prometheus</artifactId></dependency>
    <dependency><groupId>com.ongres.scram</groupId><artifactId>scram-client</artifactId><version>3.4</version></dependency>
    <dependency><groupId>com.fasterxml.jackson.core</groupId><artifactId>jackson-databind</artifactId></dependency>
    <dependency><groupId>com.fasterxml.jackson.dataformat</groupId><artifactId>jackson-dataformat-toml</artifactId></dependency>
    <dependency><groupId>org.jspecify</groupId><artifactId>jspecify</artifactId><version>1.0.1</version></dependency>
    <dependency><groupId>com.github.ben-manes.caffeine</groupId><artifactId>caffeine</artifactId><version>3.3.1</version></dependency>
    <dependency><groupId>com.bucket4j</groupId><artifactId>bucket4j_jdk17-core</artifactId><version>8.24.0</version></dependency>
    <dependency><groupId>com.github.oshi</groupId><artifactId>oshi-core</artifactId><version>7.9.2</version></dependency>
    <dependency><groupId>info.picocli</groupId><artifactId>picocli</artifactId><version>4.7.7</version></dependency>
    <dependency><groupId>org.apache.sshd</groupId><artifactId>sshd-core</artifactId><version>${sshd.version}</version>
      <exclusions><exclusion><groupId>org.slf4j</groupId><artifactId>jcl-over-slf4j</artifactId></exclusion></exclusions></dependency>
    <dependency><groupId>org.apache.sshd</groupId><artifactId>sshd-sftp</artifactId><version>${sshd.version}</version>
      <exclusions><exclusion><groupId>org.slf4j</groupId><artifactId>jcl-over-slf4j</artifactId></exclusion></exclusions></dependency>
    <dependency><groupId>com.hierynomus</groupId><artifactId>smbj</artifactId><version>0.15.0</version></dependency>
    <dependency><groupId>com.unboundid</groupId><artifactId>unboundid-ldapsdk</artifactId><version>7.0.7</version></dependency>
    <dependency><groupId>org.slf4j</groupId><artifactId>slf4j-api</artifactId><version>2.0.20</version></dependency>
    <dependency><groupId>org.slf4j</groupId><artifactId>jul-to-slf4j</artifactId><version>2.0.20</version></dependency>
    <dependency><groupId>ch.qos.logback</groupId><artifactId>logback-classic</artifactId><version>${logback.version}</version></dependency>
    <dependency><groupId>org.flywaydb</groupId><artifactId>flyway-core</artifactId><version>${flyway.version}</version></dependency>
    <dependency><groupId>org.flywaydb</groupId><artifactId>flyway-database-postgresql</artifactId><version>${flyway.version}</version></dependency>
    <dependency><groupId>org.postgresql</groupId><artifactId>postgresql</artifactId><version>42.7.15</version></dependency>
    <!-- The driver needs it at run time, and the compiler to read the annotations of its classes. -->
    <dependency><groupId>org.checkerframework</groupId><artifactId>checker-qual</artifactId><version>4.5.0</version></dependency>
    <dependency><groupId>org.apache.commons</groupId><artifactId>commons-compress</artifactId><version>1.28.0</version></dependency>
    <dependency><groupId>org.duckdb</groupId><artifactId>duckdb_jdbc</artifactId><version>2.0.1.0</version></dependency>
    <dependency><groupId>org.apache.ratis</groupId><artifactId>ratis-server</artifactId><version>${ratis.version}</version></dependency>
    <dependency><groupId>org.apache.ratis</groupId><artifactId>ratis-metrics-default</artifactId><version>${ratis.version}</version><scope>runtime</scope></dependency>

    <!-- The dashboard's libraries. Its index.html names the same versions. -->
    <dependency><groupId>org.webjars.npm</groupId><artifactId>bootstrap</artifactId><version>5.3.9</version><scope>runtime</scope>
      <exclusions><exclusion><groupId>*</groupId><artifactId>*</artifactId></exclusion></exclusions></dependency>
    <dependency><groupId>org.webjars.npm</groupId><artifactId>bootstrap-icons</artifactId><version>1.13.2</version><scope>runtime</scope>
      <exclusions><exclusion><groupId>*</groupId><artifactId>*</artifactId></exclusion></exclusions></dependency>
    <dependency><groupId>org.webjars.npm</groupId><artifactId>preact</artifactId><version>10.28.0</version><scope>runtime</scope>
      <exclusions><exclusion><groupId>*</groupId><artifactId>*</artifactId></exclusion></exclusions></dependency>
    <dependency><groupId>org.mvnpm</groupId><artifactId>htm</artifactId><version>3.1.1</version><scope>runtime</scope>
      <exclusions><exclusion><groupId>*</groupId><artifactId>*</artifactId></exclusion></exclusions></dependency>
    <dependency><groupId>org.webjars.npm</groupId><artifactId>uplot</artifactId><version>1.6.30</version><scope>runtime</scope>
      <exclusions><exclusion><groupId>*</groupId><artifactId>*</artifactId></exclusion></exclusions></dependency>
    <dependency><groupId>org.webjars.npm</groupId><artifactId>sockjs-client</artifactId><version>1.6.1</version><scope>runtime</scope>
      <exclusions><exclusion><groupId>*</groupId><artifactId>*</artifactId></exclusion></exclusions></dependency>

    <dependency><groupId>io.vertx</groupId><artifactId>vertx-junit5</artifactId><scope>test</scope></dependency>
    <dependency><groupId>io.vertx</groupId><artifactId>vertx-core</artifactId><version>${vertx.version}</version><type>test-jar</type><scope>test</scope></dependency>
    <dependency><groupId>org.junit.jupiter</groupId><artifactId>junit-jupiter</artifactId><scope>test</scope></dependency>
    <dependency><groupId>org.junit.platform</groupId><artifactId>junit-platform-launcher</artifactId><scope>test</scope></dependency>
    <dependency><groupId>org.assertj</groupId><artifactId>assertj-core</artifactId><version>3.27.7</version><scope>test</scope></dependency>
    <dependency><groupId>org.awaitility</groupId><artifactId>awaitility</artifactId><version>4.4.1</version><scope>test</scope></dependency>
    <dependency><groupId>com.tngtech.archunit</groupId><artifactId>archunit</artifactId><version>1.5.1</version><scope>test</scope></dependency>
    <!-- An oracle: the client that people's programs use. It brings no second Netty here. -->
    <dependency><groupId>software.amazon.awssdk</groupId><artifactId>s3</artifactId><version>${aws.version}</version><scope>test</scope>
      <exclusions>
        <exclusion><groupId>software.amazon.awssdk</groupId><artifactId>netty-nio-client</artifactId></exclusion>
        <exclusion><groupId>software.amazon.awssdk</groupId><artifactId>apache-client</artifactId></exclusion>
        <exclusion><groupId>software.amazon.awssdk</groupId><artifactId>apache5-client</artifactId></exclusion>
      </exclusions>
    </dependency>
    <dependency><groupId>software.amazon.awssdk</groupId><artifactId>url-connection-client</artifactId><version>${aws.version}</version><scope>test</scope></dependency>
    <!-- Drives the system's Chromium in the dashboard test. -->
    <dependency><groupId>org.seleniumhq.selenium</groupId><artifactId>selenium-chrome-driver</artifactId><version>4.55.0</version><scope>test</scope></dependency>
    <dependency><groupId>org.openjdk.jmh</groupId><artifactId>jmh-core</artifactId><version>${jmh.version}</version><scope>test</scope></dependency>
    <!-- Coverage-guided fuzzing of the request parsers; see RequestParserFuzzIT. -->
    <dependency><groupId>com.code-intelligence</groupId><artifactId>jazzer</artifactId><version>0.30.0</version><scope>test</scope></dependency>
  </dependencies>

  <build>
    <plugins>
      <plugin>
        <groupId>org.apache.maven.plugins</groupId><artifactId>maven-enforcer-plugin</artifactId><version>3.8.0</version>
        <configuration><rules><requireMavenVersion><version>[3.10,)</version></requireMavenVersion></rules></configuration>
        <executions><execution><goals><goal>enforce</goal></goals></execution></executions>
      </plugin>
      <plugin>
        <groupId>org.apache.maven.plugins</groupId><artifactId>maven-toolchains-plugin</artifactId><version>3.3.0</version>
        <configuration><version>[25,26)</version></configuration>
        <executions><execution><goals><goal>select-jdk-toolchain</goal></goals></execution></executions>
      </plugin>
      <!-- Generates the gRPC messages with a protoc that Maven downloads for this platform. -->
      <plugin>
        <groupId>io.github.ascopes</groupId><artifactId>protobuf-maven-plugin</artifactId><version>5.1.14</version>
        <configuration>
          <protoc>${protobuf.version}</protoc>
          <sourceDirectories><sourceDirectory>src/main/proto</sourceDirectory></sourceDirectories>
          <ignoreProjectDependencies>true</ignoreProjectDependencies>
          <importDependencies><importDependency><groupId>com.google.protobuf</groupId><artifactId>protobuf-java</artifactId><version>${protobuf.version}</version></importDependency></importDependencies>
        </configuration>
        <executions><execution><goals><goal>generate</goal></goals></execution></executions>
      </plugin>
      <!-- The embedded PostgreSQL. It is downloaded once; delete its directory to get a newer one. -->
      <plugin>
        <groupId>org.codehaus.mojo</groupId><artifactId>exec-maven-plugin</artifactId><version>3.8.1</version>
        <executions><execution><id>postgresql</id><phase>generate-resources</phase><goals><goal>exec</goal></goals>
          <configuration><executable>${project.basedir}/bin/fetch-postgresql</executable><arguments><argument>target/lib/postgresql</argument></arguments></configuration></execution>
          <execution><id>native-libraries</id><phase>package</phase><goals><goal>exec</goal></goals>
          <configuration><executable>bash</executable><arguments><argument>-ec</argument>
            <argument>. bin/jdk.sh; find_jdk25; "$JAVA_HOME/bin/java" -cp target/classes io.kintsugi.tool.install.NativeLibraryUnpacker target/lib</argument></arguments></configuration></execution></executions>
      </plugin>
      <plugin><groupId>org.apache.maven.plugins</groupId><artifactId>maven-resources-plugin</artifactId><version>3.5.0</version></plugin>
      <plugin>
        <groupId>org.apache.maven.plugins</groupId><artifactId>maven-compiler-plugin</artifactId><version>3.16.0</version>
        <configuration>
          <fork>true</fork>
          <showWarnings>true</showWarnings>
          <compilerArgs>
            <arg>-J-Xmx1g</arg>
            <!-- javac exits too soon to benefit from the optimizing JIT compiler. -->
            <arg>-J-XX:TieredStopAtLevel=1</arg>
            <arg>-J-XX:ReservedCodeCacheSize=160m</arg>
            <arg>-J-XX:+UseParallelGC</arg>
            <arg>--add-modules=jdk.incubator.vector</arg>
            <arg>-parameters</arg>
          </compilerArgs>
        </configuration>
      </plugin>
      <plugin>
        <groupId>org.apache.maven.plugins</groupId><artifactId>maven-surefire-plugin</artifactId><version>3.7.0</version>
        <configuration>
          <forkCount>${test.forks}</forkCount>
          <reportsDirectory>${project.build.directory}/test-reports/${test.reports}</reportsDirectory>
          <argLine>${jvm.flags} ${test.jvm.flags} ${coverage.agent} -Dkintsugi.bus.json=true</argLine>
          <includes><include>**/*Test.java</include><include>**/*Properties.java</include><include>**/*Simulation.java</include></includes>
        </configuration>
      </plugin>
      <plugin>
        <groupId>org.apache.maven.plugins</groupId><artifactId>maven-failsafe-plugin</artifactId><version>3.7.0</version>
        <configuration>
          <!-- Integration tests spend much of their time waiting for leases, timeouts and fsync. -->
          <forkCount>${it.forks}</forkCount>
          <excludedGroups>${it.excluded}</excludedGroups>
          <reportsDirectory>${project.build.directory}/test-reports/${test.reports}</reportsDirectory>
          <summaryFile>${project.build.directory}/test-reports/${test.reports}/failsafe-summary.xml</summaryFile>
          <argLine>${jvm.flags} ${test.jvm.flags} ${coverage.agent} -Dkintsugi.bus.json=true -Dkintsugi.packed=true</argLine>
          <classesDirectory>${project.build.outputDirectory}</classesDirectory>
        </configuration>
        <executions><execution><goals><goal>integration-test</goal><goal>verify</goal></goals></execution></executions>
      </plugin>
      <plugin>
        <groupId>org.apache.maven.plugins</groupId><artifactId>maven-jar-plugin</artifactId><version>3.5.1</version>
        <configuration><finalName>kintsugi</finalName></configuration>
      </plugin>
      <plugin>
        <groupId>org.apache.maven.plugins</groupId><artifactId>maven-dependency-plugin</artifactId><version>3.11.0</version>
        <executions><execution><id>lib</id><phase>prepare-package</phase><goals><goal>copy-dependencies</goal></goals>
          <configuration><includeScope>runtime</includeScope><outputDirectory>${project.build.directory}/lib</outputDirectory></configuration></execution>
          <!-- S3Proxy runs as a separate process in tests and is never on the class path. -->
          <execution><id>servers</id><phase>pre-integration-test</phase><goals><goal>copy</goal></goals>
          <configuration><artifactItems><artifactItem><groupId>org.gaul</groupId><artifactId>s3proxy</artifactId><version>4.1.0</version><classifier>jar-with-dependencies</classifier><destFileName>s3proxy.jar</destFileName></artifactItem>
            <!-- The official JavaScript client of the event bus bridge, for the browser test. -->
            <artifactItem><groupId>io.vertx</groupId><artifactId>vertx-web</artifactId><version>3.9.16</version><classifier>client</classifier><type>js</type><destFileName>vertx-eventbus.js</destFileName></artifactItem></artifactItems><outputDirectory>${project.build.directory}/servers</outputDirectory></configuration></execution></executions>
      </plugin>
      <plugin>
        <groupId>com.diffplug.spotless</groupId><artifactId>spotless-maven-plugin</artifactId><version>3.12.0</version>
        <configuration><java>
          <includes><include>src/*/java/**/*.java</include></includes>
          <googleJavaFormat><version>2.0.0</version></googleJavaFormat><removeUnusedImports/>
        </java></configuration>
      </plugin>
    </plugins>
  </build>

  <profiles>
    <!-- Error Prone, NullAway and compiler warnings as errors. -Dlint.skip compiles several times faster. -->
    <profile>
      <id>lint</id>
      <activation><property><name>!lint.skip</name></property></activation>
      <build><plugins><plugin>
        <groupId>org.apache.maven.plugins</groupId><artifactId>maven-compiler-plugin</artifactId>
        <configuration>
          <compilerArgs combine.children="append">
            <arg>-J--add-exports=jdk.compiler/com.sun.tools.javac.api=ALL-UNNAMED</arg>
            <arg>-J--add-exports=jdk.compiler/com.sun.tools.javac.file=ALL-UNNAMED</arg>
            <arg>-J--add-exports=jdk.compiler/com.sun.tools.javac.main=ALL-UNNAMED</arg>
            <arg>-J--add-exports=jdk.compiler/com.sun.tools.javac.model=ALL-UNNAMED</arg>
            <arg>-J--add-exports=jdk.compiler/com.sun.tools.javac.parser=ALL-UNNAMED</arg>
            <arg>-J--add-exports=jdk.compiler/com.sun.tools.javac.processing=ALL-UNNAMED</arg>
            <arg>-J--add-exports=jdk.compiler/com.sun.tools.javac.tree=ALL-UNNAMED</arg>
            <arg>-J--add-exports=jdk.compiler/com.sun.tools.javac.util=ALL-UNNAMED</arg>
            <arg>-J--add-opens=jdk.compiler/com.sun.tools.javac.code=ALL-UNNAMED</arg>
            <arg>-J--add-opens=jdk.compiler/com.sun.tools.javac.comp=ALL-UNNAMED</arg>
            <!-- The code that protoc generates falls through. Error Prone checks ours for that. -->
            <arg>-Xlint:all,-fallthrough,-processing,-serial,-classfile,-requires-automatic,-module,-incubating</arg>
            <arg>-Werror</arg>
            <arg>-XDcompilePolicy=simple</arg>
            <arg>--should-stop=ifError=FLOW</arg>
            <arg>-XDaddTypeAnnotationsToSymbol=true</arg>
            <arg>-Xplugin:ErrorProne -XepDisableWarningsInGeneratedCode -XepExcludedPaths:.*/generated-sources/.* -Xep:MixedMutabilityReturnType:OFF -Xep:NullAway:ERROR -XepOpt:NullAway:OnlyNullMarked=true -XepOpt:NullAway:JSpecifyMode=true -XepOpt:NullAway:HandleTestAssertionLibraries=true</arg>
          </compilerArgs>
          <annotationProcessorPaths>
            <path><groupId>com.google.errorprone</groupId><artifactId>error_prone_core</artifactId><version>${errorprone.version}</version></path>
            <path><groupId>com.uber.nullaway</groupId><artifactId>nullaway</artifactId><version>${nullaway.version}</version></path>
          </annotationProcessorPaths>
        </configuration>
      </plugin></plugins></build>
    </profile>
    <!-- The archive for all platforms, from which bin/release starts. bin/kintsugi builds with -Drelease.skip. -->
    <profile>
      <id>release</id>
      <activation><property><name>!release.skip</name></property></activation>
      <build><plugins><plugin>
        <groupId>org.apache.maven.plugins</groupId><artifactId>maven-assembly-plugin</artifactId><version>3.8.0</version>
        <configuration>
          <descriptors><descriptor>src/assembly/release.xml</descriptor></descriptors>
          <formats><format>${release.format}</format></formats>
          <appendAssemblyId>false</appendAssemblyId>
          <attach>false</attach>
          <tarLongFileMode>posix</tarLongFileMode>
          <overrideUid>0</overrideUid><overrideUserName>root</overrideUserName>
          <overrideGid>0</overrideGid><overrideGroupName>root</overrideGroupName>
        </configuration>
        <executions><execution><phase>package</phase><goals><goal>single</goal></goals></execution></executions>
      </plugin>
      <!-- The SBOM; only bin/release calls it. -->
      <plugin>
        <groupId>org.cyclonedx</groupId><artifactId>cyclonedx-maven-plugin</artifactId><version>2.9.3</version>
        <configuration>
          <projectType>application</projectType>
          <outputFormat>json</outputFormat>
          <includeLicenseText>true</includeLicenseText>
        </configuration>
      </plugin></plugins></build>
    </profile>
    <!-- A separate output directory, so that bin/verify can run the linters while the tests run. -->
    <profile>
      <id>lint-output</id>
      <build><directory>${project.basedir}/target/lint</directory></build>
    </profile>
    <!-- The formatter needs Maven itself to run on JDK 21 or later; bin/verify uses JDK 25. -->
    <profile>
      <id>format</id>
      <activation><jdk>[21,)</jdk></activation>
      <build><plugins><plugin>
        <groupId>com.diffplug.spotless</groupId><artifactId>spotless-maven-plugin</artifactId>
        <executions><execution><phase>verify</phase><goals><goal>check</goal></goals></execution></executions>
      </plugin></plugins></build>
    </profile>
    <!-- Includes the tests tagged "long"; see bin/verify. -->
    <profile>
      <id>long</id>
      <activation><property><name>kintsugi.long</name><value>true</value></property></activation>
      <properties><it.excluded/></properties>
    </profile>
    <!-- Measures the line coverage of the test JVMs and their nodes; see CONTRIBUTING.md. -->
    <profile>
      <id>coverage</id>
      <activation><property><name>coverage</name></property></activation>
      <properties>
        <jacoco.version>0.8.16</jacoco.version>
        <coverage.agent>-javaagent:${project.build.directory}/jacoco-agent.jar=destfile=${project.build.directory}/jacoco.exec,includes=io.kintsugi.*</coverage.agent>
      </properties>
      <build><plugins>
        <plugin>
          <groupId>org.apache.maven.plugins</groupId><artifactId>maven-dependency-plugin</artifactId>
          <executions><execution><id>coverage-agent</id><phase>generate-test-resources</phase><goals><goal>copy</goal></goals>
            <configuration><artifactItems><artifactItem><groupId>org.jacoco</groupId><artifactId>org.jacoco.agent</artifactId><version>${jacoco.version}</version><classifier>runtime</classifier><destFileName>jacoco-agent.jar</destFileName></artifactItem></artifactItems>
              <outputDirectory>${project.build.directory}</outputDirectory></configuration></execution></executions>
        </plugin>
        <plugin>
          <groupId>org.jacoco</groupId><artifactId>jacoco-maven-plugin</artifactId><version>${jacoco.version}</version>
          <configuration><excludes><exclude>io/kintsugi/gateway/rest/grpc/proto/**</exclude></excludes></configuration>
        </plugin>
      </plugins></build>
    </profile>
    <!-- Benchmarks: bin/bench. -->
    <profile>
      <id>bench</id>
      <dependencies>
        <dependency><groupId>org.openjdk.jmh</groupId><artifactId>jmh-generator-annprocess</artifactId><version>${jmh.version}</version><scope>test</scope></dependency>
      </dependencies>
      <build><plugins>
        <plugin>
          <groupId>org.codehaus.mojo</groupId><artifactId>build-helper-maven-plugin</artifactId><version>3.9.1</version>
          <executions><execution><phase>generate-test-sources</phase><goals><goal>add-test-source</goal></goals>
            <configuration><sources><source>src/jmh/java</source></sources></configuration></execution></executions>
        </plugin>
        <plugin>
          <groupId>org.apache.maven.plugins</groupId><artifactId>maven-compiler-plugin</artifactId>
          <executions><execution><id>default-testCompile</id><configuration>
            <compilerArgs combine.self="override"><arg>-parameters</arg><arg>--add-modules=jdk.incubator.vector</arg></compilerArgs>
            <annotationProcessorPaths combine.self="override"><path><groupId>org.openjdk.jmh</groupId><artifactId>jmh-generator-annprocess</artifactId><version>${jmh.version}</version></path></annotationProcessorPaths>
          </configuration></execution></executions>
        </plugin>
      </plugins></build>
    </profile>
  </profiles>
</project>
