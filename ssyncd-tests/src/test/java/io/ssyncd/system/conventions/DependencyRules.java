package io.ssyncd.system.conventions;

import static com.tngtech.archunit.base.DescribedPredicate.alwaysTrue;
import static com.tngtech.archunit.base.DescribedPredicate.describe;
import static com.tngtech.archunit.base.DescribedPredicate.not;
import static com.tngtech.archunit.core.domain.JavaClass.Predicates.belongToAnyOf;
import static com.tngtech.archunit.core.domain.JavaClass.Predicates.resideInAPackage;
import static com.tngtech.archunit.core.domain.JavaClass.Predicates.resideInAnyPackage;
import static com.tngtech.archunit.core.domain.properties.HasName.Predicates.nameMatching;
import static com.tngtech.archunit.lang.syntax.ArchRuleDefinition.classes;
import static com.tngtech.archunit.lang.syntax.ArchRuleDefinition.fields;
import static com.tngtech.archunit.lang.syntax.ArchRuleDefinition.noClasses;
import static com.tngtech.archunit.library.dependencies.SlicesRuleDefinition.slices;
import static org.assertj.core.api.Assertions.assertThat;

import com.tngtech.archunit.core.domain.JavaClass;
import com.tngtech.archunit.core.domain.JavaClasses;
import com.tngtech.archunit.core.domain.JavaConstructor;
import com.tngtech.archunit.core.domain.JavaModifier;
import com.tngtech.archunit.core.domain.Source;
import com.tngtech.archunit.junit.ArchTest;
import com.tngtech.archunit.lang.ArchRule;
import io.ssyncd.daemon.control.ControlDispatcher;
import io.ssyncd.node.SyncNode;
import io.ssyncd.node.admin.OperatorCommands;
import io.ssyncd.node.cluster.Cluster;
import io.ssyncd.node.health.Health;
import io.ssyncd.node.leader.Leadership;
import io.ssyncd.node.replication.Replication;
import io.ssyncd.node.status.Reporting;
import io.ssyncd.session.Bytes;
import io.ssyncd.session.HttpKey;
import io.ssyncd.session.HttpSession;
import io.ssyncd.session.Kind;
import io.ssyncd.session.RecentEntry;
import io.ssyncd.session.RecentKey;
import java.io.IOException;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.ArrayList;
import java.util.List;
import java.util.Map;
import java.util.Set;
import java.util.TreeMap;
import java.util.TreeSet;
import java.util.stream.Stream;

/**
 * ArchUnit rules for the allowed dependencies between packages. {@link ArchitectureRulesTest} runs
 * them.
 */
final class DependencyRules {
  private static final String PROJECT_PACKAGES = "io.ssyncd..";

  /** An API package and its subpackage of this name form one layer, and may use each other. */
  private static final String INTERNAL = ".internal";

  private static final String SESSION = "io.ssyncd.session..";
  private static final String TABLE = "io.ssyncd.table..";
  private static final String LOG = "io.ssyncd.log..";
  private static final String LOG_ATOMIX = "io.ssyncd.log.atomix..";
  private static final String CONCURRENT = "io.ssyncd.log.concurrent";
  private static final String NODE = "io.ssyncd.node..";
  private static final String SOURCES = "io.ssyncd.source..";
  private static final String SINKS = "io.ssyncd.sink..";
  private static final String HAPROXY = "io.ssyncd.haproxy..";
  private static final String FILES = "io.ssyncd.files..";
  private static final String DATA = "io.ssyncd.data..";
  private static final String DIRECTORIES = "io.ssyncd.directories..";
  private static final String PROCESS = "io.ssyncd.log.process";
  private static final String PROGRAM = "io.ssyncd.source.program..";
  private static final String POUND_SIMULATOR = "io.ssyncd.pound.standin..";
  private static final String[] PROGRAMS = {
    "io.ssyncd.daemon..", "io.ssyncd.ctl..", "io.ssyncd.demo..", "io.ssyncd.manual.."
  };
  private static final String[] TEST_SUPPORT_PACKAGES = {
    "io.ssyncd.bench..", "io.ssyncd.testkit.."
  };

  /**
   * The packages behind the {@link SyncNode} facade, lowest layer first. Each package may depend
   * only on those listed before it.
   */
  private static final List<String> NODE_LAYERS =
      List.of(
          "io.ssyncd.node",
          "io.ssyncd.node.internal",
          "io.ssyncd.node.runtime",
          "io.ssyncd.node.diff",
          "io.ssyncd.node.diff.internal",
          "io.ssyncd.node.history",
          "io.ssyncd.node.warning",
          "io.ssyncd.node.peer",
          "io.ssyncd.node.handover",
          "io.ssyncd.node.vrrp",
          "io.ssyncd.node.time",
          "io.ssyncd.node.base",
          "io.ssyncd.node.readiness",
          "io.ssyncd.node.vip",
          "io.ssyncd.node.policy",
          "io.ssyncd.node.members",
          "io.ssyncd.node.probe",
          "io.ssyncd.node.service",
          "io.ssyncd.node.cluster",
          "io.ssyncd.node.ingest",
          "io.ssyncd.node.clock",
          "io.ssyncd.node.feed",
          "io.ssyncd.node.merge",
          "io.ssyncd.node.replication",
          "io.ssyncd.node.health",
          "io.ssyncd.node.admin",
          "io.ssyncd.node.leader",
          "io.ssyncd.node.status",
          "io.ssyncd.node.lifecycle");

  /**
   * The number of leading packages in {@link #NODE_LAYERS} that code outside the node packages may
   * use.
   */
  private static final int PUBLIC_LAYER_COUNT = 11;

  /** The packages of shared directories, lowest layer first. */
  private static final List<String> DIRECTORY_LAYERS =
      List.of(
          "io.ssyncd.directories",
          "io.ssyncd.directories.merge",
          "io.ssyncd.directories.disk",
          "io.ssyncd.directories.index",
          "io.ssyncd.directories.replica",
          "io.ssyncd.directories.cluster");

  /** The packages of the HAProxy module, lowest layer first. */
  private static final List<String> HAPROXY_LAYERS =
      List.of(
          "io.ssyncd.haproxy.peers",
          "io.ssyncd.haproxy.admin",
          "io.ssyncd.haproxy.table",
          "io.ssyncd.haproxy.reconcile",
          "io.ssyncd.haproxy.share",
          "io.ssyncd.haproxy.active",
          "io.ssyncd.haproxy.link",
          "io.ssyncd.haproxy.override",
          "io.ssyncd.haproxy.socket",
          "io.ssyncd.haproxy.monitor",
          "io.ssyncd.haproxy");

  private static final int MAX_FILES_PER_PACKAGE = 40;
  private static final int MAX_WIRED_COMPONENTS = 15;
  private static final int MAX_PART_METHODS = 12;

  /**
   * The packages for compatibility with the C++ ssyncd and its control tool. They are isolated so
   * that they can be removed later.
   */
  private static final String[] LEGACY_PACKAGES = {
    "io.ssyncd.source.pair..",
    "io.ssyncd.sink.pair..",
    "io.ssyncd.daemon.pair..",
    "io.ssyncd.daemon.legacy.."
  };

  private static final String[] JNR = {"jnr..", "com.kenai.."};

  /** The packages that any code may use: the JDK and the nullness annotations. */
  private static final String[] ALWAYS_ALLOWED_PACKAGES = {
    "java..", "javax..", "jdk..", "org.jspecify.."
  };

  @ArchTest
  static final ArchRule onlyAtomixAdapterDependsOnAtomix =
      noClasses()
          .that()
          .resideOutsideOfPackage(LOG_ATOMIX)
          .should()
          .dependOnClassesThat()
          .resideInAnyPackage("io.atomix..", "io.netty..", "com.esotericsoftware..");

  @ArchTest
  static final ArchRule theLibraryUsesOnlyTheJdkSlf4jAndGuavasParsers =
      classes()
          .that(
              resideInAnyPackage(SESSION, TABLE, LOG, NODE).and(not(resideInAPackage(LOG_ATOMIX))))
          .should()
          .onlyDependOnClassesThat()
          .resideInAnyPackage(
              concat(
                  ALWAYS_ALLOWED_PACKAGES,
                  PROJECT_PACKAGES,
                  "org.slf4j..",
                  "com.google.common.net",
                  "com.google.common.primitives"));

  @ArchTest
  static final ArchRule sessionPackageDependsOnNoOtherProjectPackage = dependsOnlyOn(SESSION);

  @ArchTest
  static final ArchRule tablePackageDependsOnlyOnRecordsAndLogApi =
      classes()
          .that()
          .resideInAPackage(TABLE)
          .should()
          .onlyDependOnClassesThat(
              resideInAnyPackage(TABLE, LOG, SESSION)
                  .and(not(resideInAPackage(LOG_ATOMIX)))
                  .or(not(resideInAPackage(PROJECT_PACKAGES))));

  @ArchTest
  static final ArchRule logApiDependsOnlyOnRecords =
      classes()
          .that(resideInAPackage(LOG).and(not(resideInAPackage(LOG_ATOMIX))))
          .should()
          .onlyDependOnClassesThat(
              resideInAnyPackage(LOG, SESSION)
                  .and(not(resideInAPackage(LOG_ATOMIX)))
                  .or(not(resideInAPackage(PROJECT_PACKAGES))));

  @ArchTest
  static final ArchRule atomixAdapterDependsOnlyOnLogApiAndRecords =
      dependsOnlyOn(LOG_ATOMIX, LOG, SESSION);

  @ArchTest
  static final ArchRule nodeDependsOnLogApiButNotOnAtomixAdapter =
      classes()
          .that()
          .resideInAPackage(NODE)
          .should()
          .onlyDependOnClassesThat(
              resideInAnyPackage(NODE, LOG, TABLE, SESSION)
                  .and(not(resideInAPackage(LOG_ATOMIX)))
                  .or(not(resideInAPackage(PROJECT_PACKAGES))));

  @ArchTest
  static final ArchRule sourcesUseOnlyTheLibrary =
      dependsOnlyOn(SOURCES, SESSION, TABLE, LOG, NODE);

  @ArchTest
  static final ArchRule sinksUseOnlyTheLibraryAndSources =
      dependsOnlyOn(SINKS, SOURCES, SESSION, TABLE, LOG, NODE);

  @ArchTest
  static void haproxyPackagesUseOnlyLowerLayersTheLibraryAndSources(JavaClasses classes) {
    dependsOnlyOn(HAPROXY, SOURCES, SESSION, TABLE, LOG, NODE).check(classes);
    classes()
        .that()
        .resideInAPackage(HAPROXY)
        .should()
        .resideInAnyPackage(HAPROXY_LAYERS.toArray(String[]::new))
        .check(classes);
    checkLayers(HAPROXY_LAYERS, HAPROXY, classes);
  }

  /**
   * The replication code and the disk code of file sets may use each other only through interfaces.
   */
  @ArchTest
  static final ArchRule fileSetsUseOnlyTheLibrary =
      dependsOnlyOn(FILES, SESSION, LOG, TABLE, NODE, PROGRAM);

  @ArchTest
  static final ArchRule fileSetClusterCodeDoesNotDependOnDiskCode =
      noClasses()
          .that()
          .resideInAPackage("io.ssyncd.files.cluster..")
          .should()
          .dependOnClassesThat()
          .resideInAnyPackage("io.ssyncd.files.tree..", PROCESS, PROGRAM);

  @ArchTest
  static final ArchRule fileSetDiskCodeDoesNotDependOnClusterCode =
      noClasses()
          .that()
          .resideInAPackage("io.ssyncd.files.tree..")
          .should()
          .dependOnClassesThat()
          .resideInAnyPackage("io.ssyncd.files.cluster..", NODE);

  @ArchTest
  static final ArchRule datasetClusterCodeDoesNotDependOnDiskCode =
      dependsOnlyOn(
          "io.ssyncd.data.cluster",
          "io.ssyncd.data",
          "io.ssyncd.data.stream",
          SESSION,
          TABLE,
          LOG,
          NODE);

  @ArchTest
  static final ArchRule datasetDiskCodeDoesNotDependOnClusterCode =
      dependsOnlyOn(
          "io.ssyncd.data.disk",
          "io.ssyncd.data",
          "io.ssyncd.log.file",
          "io.ssyncd.log.io",
          "io.ssyncd.node.warning",
          CONCURRENT,
          PROCESS,
          PROGRAM);

  @ArchTest
  static final ArchRule dataPortDependsOnlyOnDatasetApiAndTheLibrary =
      dependsOnlyOn("io.ssyncd.data.stream", "io.ssyncd.data", LOG, "io.ssyncd.node");

  @ArchTest
  static final ArchRule sharedDirectoriesUseOnlyTheLibraryFileSetsAndTheDataPort =
      dependsOnlyOn(DIRECTORIES, SESSION, TABLE, LOG, NODE, FILES, "io.ssyncd.data.stream");

  /** A seeded simulation drives the merge rules, so they must not reach the disk or the cluster. */
  @ArchTest
  static final ArchRule mergeRulesDependOnlyOnTheDirectoryApiAndBytes =
      classes()
          .that()
          .resideInAPackage("io.ssyncd.directories.merge")
          .should()
          .onlyDependOnClassesThat(
              resideInAnyPackage("io.ssyncd.directories", "io.ssyncd.directories.merge")
                  .or(belongToAnyOf(Bytes.class))
                  .or(resideInAnyPackage(ALWAYS_ALLOWED_PACKAGES)));

  @ArchTest
  static void directoryPackagesDependOnlyOnLowerLayers(JavaClasses classes) {
    classes()
        .that()
        .resideInAPackage(DIRECTORIES)
        .should()
        .resideInAnyPackage(DIRECTORY_LAYERS.toArray(String[]::new))
        .check(classes);
    checkLayers(DIRECTORY_LAYERS, DIRECTORIES, classes);
  }

  /** The daemon only loads SQLite's native library. */
  @ArchTest
  static final ArchRule onlyTheDirectoryIndexUsesSql =
      noClasses()
          .that()
          .resideOutsideOfPackage("io.ssyncd.directories.index")
          .and()
          .doNotHaveFullyQualifiedName("io.ssyncd.daemon.directories.SqliteLibrary")
          .should()
          .dependOnClassesThat()
          .resideInAnyPackage("java.sql..", "org.sqlite..");

  @ArchTest
  static final ArchRule hostModulesDoNotDependOnAtomixAdapter =
      noClasses()
          .that()
          .resideInAnyPackage(SOURCES, SINKS, HAPROXY, FILES, DATA, DIRECTORIES)
          .should()
          .dependOnClassesThat()
          .resideInAPackage(LOG_ATOMIX);

  @ArchTest
  static final ArchRule poundSimulatorDependsOnlyOnTheJdk =
      classes()
          .that()
          .resideInAPackage(POUND_SIMULATOR)
          .should()
          .onlyDependOnClassesThat()
          .resideInAnyPackage(concat(ALWAYS_ALLOWED_PACKAGES, POUND_SIMULATOR));

  @ArchTest
  static final ArchRule librariesDoNotDependOnExecutables =
      noClasses()
          .that()
          .resideOutsideOfPackages(concat(TEST_SUPPORT_PACKAGES, PROGRAMS))
          .should()
          .dependOnClassesThat()
          .resideInAnyPackage(PROGRAMS);

  @ArchTest
  static final ArchRule daemonDoesNotDependOnCtlOrTestCode =
      noClasses()
          .that()
          .resideInAPackage("io.ssyncd.daemon..")
          .should()
          .dependOnClassesThat()
          .resideInAnyPackage(
              "io.ssyncd.ctl..", TEST_SUPPORT_PACKAGES[0], TEST_SUPPORT_PACKAGES[1]);

  /**
   * Record kinds are plug-ins, so code that stores, replicates or displays records must not name a
   * specific kind. Only {@code RecordCodec} may refer to the record types of the first release.
   */
  @ArchTest
  static final ArchRule genericCodeDoesNotReferToSpecificRecordKinds =
      noClasses()
          .that(
              resideInAnyPackage(LOG, TABLE, NODE, "io.ssyncd.daemon.control..")
                  .and(not(nameMatching(".*\\.RecordCodec(\\$.*)?"))))
          .should()
          .dependOnClassesThat(
              belongToAnyOf(HttpKey.class, HttpSession.class, RecentKey.class, RecentEntry.class))
          .orShould()
          .accessFieldWhere(
              describe(
                  "names a kind",
                  access ->
                      access.getTargetOwner().isEquivalentTo(Kind.class)
                          || access
                              .getTarget()
                              .getFullName()
                              .equals("io.ssyncd.session.Feed.RECENT")));

  @ArchTest
  static final ArchRule onlyListedPackagesUseNativeCalls =
      noClasses()
          .that()
          .resideOutsideOfPackages(
              "io.ssyncd.source.pound..",
              "io.ssyncd.source.iptables",
              "io.ssyncd.source.socket",
              "io.ssyncd.source.nft",
              "io.ssyncd.daemon.systemd",
              "io.ssyncd.daemon.vrrp",
              "io.ssyncd.files",
              "io.ssyncd.files.tree",
              "io.ssyncd.directories.disk",
              "io.ssyncd.data.disk",
              "io.ssyncd.testkit")
          .should()
          .dependOnClassesThat()
          .resideInAnyPackage(JNR);

  /**
   * The {@link SyncNode} facade is exempt from the cycle check, because the public API fixes it in
   * the same package as the types that its components use. {@link #componentsDoNotKnowTheirFacade}
   * forbids the components to depend on the facade. Three API packages are exempt where their
   * hidden members use their own {@link #INTERNAL} package.
   */
  @ArchTest
  static final ArchRule packagesFormNoCycles =
      slices()
          .matching("io.ssyncd.(**)")
          .should()
          .beFreeOfCycles()
          .ignoreDependency(
              resideInAPackage("io.ssyncd.log"), resideInAPackage("io.ssyncd.log.internal"))
          .ignoreDependency(
              resideInAPackage("io.ssyncd.log.tls"), resideInAPackage("io.ssyncd.log.tls.internal"))
          .ignoreDependency(
              resideInAPackage("io.ssyncd.node"), resideInAPackage("io.ssyncd.node.internal"))
          .ignoreDependency(belongToAnyOf(SyncNode.class), alwaysTrue());

  /** Also reads the sources, because an import for a Javadoc link leaves no trace in a class. */
  @ArchTest
  static void componentsDoNotKnowTheirFacade(JavaClasses classes) throws IOException {
    checkSubpackagesDoNotKnow(SyncNode.class, "ssyncd-raft", classes);
    checkSubpackagesDoNotKnow(ControlDispatcher.class, "ssyncd-cli", classes);
  }

  private static void checkSubpackagesDoNotKnow(Class<?> facade, String module, JavaClasses classes)
      throws IOException {
    noClasses()
        .that()
        .resideInAPackage(facade.getPackageName() + ".*..")
        .should()
        .dependOnClassesThat(belongToAnyOf(facade))
        .check(classes);
    Path root = Path.of("..", module, "src/main/java", facade.getPackageName().replace('.', '/'));
    try (Stream<Path> files = Files.walk(root)) {
      for (Path file : files.filter(Files::isRegularFile).toList()) {
        assertThat(Files.readAllLines(file))
            .as("the imports of %s", file)
            .doesNotContain("import " + facade.getName() + ";");
      }
    }
  }

  @ArchTest
  static void nodePackagesDependOnlyOnLowerLayers(JavaClasses classes) {
    checkLayers(NODE_LAYERS, NODE, classes);
  }

  private static void checkLayers(List<String> layers, String within, JavaClasses classes) {
    for (int i = 0; i < layers.size(); i++) {
      String[] before =
          concat(layers.subList(0, i + 1).toArray(String[]::new), layers.get(i) + INTERNAL);
      classes()
          .that(resideInAPackage(layers.get(i)).and(not(belongToAnyOf(SyncNode.class))))
          .should()
          .onlyDependOnClassesThat(resideInAnyPackage(before).or(not(resideInAPackage(within))))
          .check(classes);
    }
  }

  @ArchTest
  static void everyNodePackageBelongsToALayerAndStaysSmall(JavaClasses classes) {
    Map<String, Set<String>> files = new TreeMap<>();
    for (JavaClass type : classes.that(resideInAPackage(NODE))) {
      files
          .computeIfAbsent(type.getPackageName(), unused -> new TreeSet<>())
          .add(type.getSource().flatMap(Source::getFileName).orElseThrow());
    }
    assertThat(files).containsOnlyKeys(NODE_LAYERS);
    assertThat(files.values())
        .allSatisfy(some -> assertThat(some).hasSizeLessThan(MAX_FILES_PER_PACKAGE + 1));
  }

  /**
   * A class wires the components that it keeps in a field, or that its constructors take or create.
   * A component is a top-level class of the product, other than an enum, a record or an interface.
   * Behind the node's facade, records and interfaces count too.
   */
  @ArchTest
  static void noClassWiresTooManyComponents(JavaClasses classes) {
    for (JavaClass type :
        classes.that(not(resideInAnyPackage(concat(TEST_SUPPORT_PACKAGES, POUND_SIMULATOR))))) {
      List<JavaClass> used = new ArrayList<>();
      type.getFields().forEach(field -> used.add(field.getRawType()));
      for (JavaConstructor constructor : type.getConstructors()) {
        used.addAll(constructor.getRawParameterTypes());
        constructor.getConstructorCallsFromSelf().forEach(call -> used.add(call.getTargetOwner()));
      }
      assertThat(
              used.stream()
                  .filter(DependencyRules::isComponent)
                  .map(JavaClass::getSimpleName)
                  .distinct())
          .as("the components that %s wires", type.getName())
          .hasSizeLessThanOrEqualTo(MAX_WIRED_COMPONENTS);
    }
  }

  private static boolean isComponent(JavaClass type) {
    boolean valueOrContract = type.isRecord() || type.isInterface();
    return type.getPackageName().startsWith(valueOrContract ? "io.ssyncd.node." : "io.ssyncd.")
        && !type.isArray()
        && type.isTopLevelClass()
        && !type.isEnum();
  }

  /** Only the lifecycle classes may start, drive or stop a part. */
  @ArchTest
  static void partsUseEachOtherOnlyThroughSmallInterfaces(JavaClasses classes) {
    for (Class<?> part :
        List.of(
            Cluster.class,
            Replication.class,
            Health.class,
            OperatorCommands.class,
            Leadership.class,
            Reporting.class)) {
      assertThat(part.getMethods()).as(part.getName()).hasSizeLessThanOrEqualTo(MAX_PART_METHODS);
      classes()
          .that()
          .implement(part)
          .should()
          .onlyHaveDependentClassesThat()
          .resideInAnyPackage(part.getPackageName(), "io.ssyncd.node.lifecycle")
          .check(classes);
      fields()
          .that()
          .areDeclaredInClassesThat()
          .implement(part)
          .and()
          .doNotHaveModifier(JavaModifier.SYNTHETIC)
          .should()
          .bePrivate()
          .check(classes);
    }
  }

  @ArchTest
  static final ArchRule internalNodePackagesAreNotUsedFromOutside =
      noClasses()
          .that()
          .resideOutsideOfPackage(NODE)
          .should()
          .dependOnClassesThat()
          .resideInAnyPackage(NODE_LAYERS.stream().skip(PUBLIC_LAYER_COUNT).toArray(String[]::new));

  @ArchTest
  static final ArchRule onlyDaemonStartupDependsOnLegacyPackages =
      noClasses()
          .that()
          .resideOutsideOfPackages(LEGACY_PACKAGES)
          .and()
          .haveNameNotMatching("io\\.ssyncd\\.daemon\\.(DaemonRunner|Main)(\\$.*)?")
          .should()
          .dependOnClassesThat()
          .resideInAnyPackage(LEGACY_PACKAGES);

  private static ArchRule dependsOnlyOn(String of, String... others) {
    return classes()
        .that()
        .resideInAPackage(of)
        .should()
        .onlyDependOnClassesThat(
            resideInAPackage(of)
                .or(resideInAnyPackage(others))
                .or(not(resideInAPackage(PROJECT_PACKAGES))));
  }

  private static String[] concat(String[] some, String... more) {
    String[] all = java.util.Arrays.copyOf(some, some.length + more.length);
    System.arraycopy(more, 0, all, some.length, more.length);
    return all;
  }
}
