package io.ssyncd.system.conventions;

import static com.tngtech.archunit.base.DescribedPredicate.describe;
import static com.tngtech.archunit.core.domain.JavaClass.Predicates.resideInAnyPackage;
import static com.tngtech.archunit.lang.syntax.ArchRuleDefinition.noClasses;
import static com.tngtech.archunit.library.GeneralCodingRules.ACCESS_STANDARD_STREAMS;
import static java.util.Map.entry;
import static org.assertj.core.api.Assertions.assertThat;

import com.tngtech.archunit.core.domain.AccessTarget.CodeUnitAccessTarget;
import com.tngtech.archunit.core.domain.JavaAccess;
import com.tngtech.archunit.core.domain.JavaClass;
import com.tngtech.archunit.core.domain.JavaClasses;
import com.tngtech.archunit.core.domain.JavaConstructor;
import com.tngtech.archunit.junit.ArchTest;
import com.tngtech.archunit.lang.ArchRule;
import io.ssyncd.log.concurrent.Threads;
import io.ssyncd.log.file.AtomicFile;
import java.nio.file.StandardCopyOption;
import java.util.ArrayList;
import java.util.List;
import java.util.Map;
import java.util.Set;
import java.util.TreeSet;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.Executor;
import java.util.concurrent.Executors;
import java.util.concurrent.ThreadFactory;
import java.util.concurrent.ThreadPoolExecutor;
import java.util.regex.Pattern;

/** ArchUnit rules for coding conventions. {@link ArchitectureRulesTest} runs them. */
final class CodingRules {
  /**
   * The packages that must be among the analyzed classes. This list detects a module that is
   * missing from the test class path.
   */
  private static final String[] PACKAGES = {
    "io.ssyncd.session",
    "io.ssyncd.table",
    "io.ssyncd.log",
    "io.ssyncd.log.tls",
    "io.ssyncd.log.atomix",
    "io.ssyncd.node",
    "io.ssyncd.source.pound",
    "io.ssyncd.source.recent",
    "io.ssyncd.source.nft",
    "io.ssyncd.source.polled",
    "io.ssyncd.source.pair",
    "io.ssyncd.sink.pound",
    "io.ssyncd.sink.recent",
    "io.ssyncd.sink.pair",
    "io.ssyncd.directories",
    "io.ssyncd.pound.standin",
    "io.ssyncd.daemon",
    "io.ssyncd.ctl",
    "io.ssyncd.cli",
    "io.ssyncd.manual",
    "io.ssyncd.demo",
    "io.ssyncd.testkit",
    "io.ssyncd.bench"
  };

  /**
   * Matches {@code Type.method()} for a call without arguments, and else {@code Type.method(_)}.
   */
  private static final Pattern BYPASSES_RUNTIME =
      Pattern.compile(
          String.join(
              "|",
              // Clocks
              "System\\.(nanoTime|currentTimeMillis).*",
              "(Instant|\\w*(Date|Time))\\.now.*",
              "(Clock|InstantSource|HostClock|MemberRuntime)\\.system.*",
              "Date\\.<init>\\(\\)",
              "ThreadMXBean\\..*",
              // Threads and timers
              "(Threads|Executors|ForkJoinPool|\\w*ThreadPoolExecutor|ScheduledExecutorService)\\..*",
              "(Thread|Timer)\\.<init>.*",
              "DeadlineTimer\\.(on|schedulerOf).*",
              "\\w+\\.parallel(Stream)?\\(\\)",
              // Waits
              "(Thread|TimeUnit)\\.(sleep|join|timedWait|timedJoin).*",
              "\\w+\\.(wait\\(.*|notify(All)?\\(\\))",
              "(LockSupport|CountDownLatch|CyclicBarrier|Phaser)\\..*",
              "(Reentrant\\w*|Stamped)Lock\\.<init>.*",
              "Semaphore\\.acquire.*",
              "\\w*(Blocking|Synchronous)(Queue|Deque)\\.((take|put).*|poll\\(_\\))",
              // Randomness
              "(ThreadLocalRandom\\.current|UUID\\.randomUUID|Math\\.random).*",
              "\\w*Random\\.(<init>|getInstance).*"));

  @ArchTest
  static final ArchRule noClassNameEndsInManagerHelperUtilOrImpl =
      noClasses().should().haveNameMatching(".*(Manager|Helper|Utils?|Impl)(\\$.*)?");

  @ArchTest
  static final ArchRule loggingIsSlf4j =
      noClasses().should().dependOnClassesThat().resideInAPackage("java.util.logging..");

  @ArchTest
  static final ArchRule librariesDoNotPrint =
      noClasses()
          .that(
              resideInAnyPackage(
                  "io.ssyncd.session..",
                  "io.ssyncd.table..",
                  "io.ssyncd.log..",
                  "io.ssyncd.node..",
                  "io.ssyncd.directories..",
                  "io.ssyncd.source..",
                  "io.ssyncd.sink.."))
          .should(ACCESS_STANDARD_STREAMS);

  /**
   * Session keys are secrets. Control handlers must go through {@code SecretRedactor}, which
   * decides which callers may see or search for a key.
   */
  @ArchTest
  static final ArchRule controlHandlersDoNotReadRecordKeysDirectly =
      noClasses()
          .that()
          .resideInAPackage("io.ssyncd.daemon.[control|legacy]..")
          .and()
          .haveNameNotMatching(
              ".*\\.(SecretRedactor|RecordJsonConverter|RecordDisplayOrder|SearchTerm)(\\$.*)?")
          .should()
          .callMethodWhere(
              describe(
                  "the method returns a record key",
                  call ->
                      (call.getTargetOwner().getSimpleName() + "." + call.getName())
                          .matches(
                              "(Http|Opaque)Key\\.key|SessionKey\\.order|EndpointFactory\\.identityOf"
                                  + "|RecordJsonConverter\\.(recordToJson|keyToJson|recordIdentifierFields|keyAlias)")));

  /**
   * The test kit and the benchmarks are exempt from this rule because they are not part of the
   * product.
   */
  @ArchTest
  static final ArchRule onlyProcessLauncherStartsPrograms =
      noClasses()
          .that()
          .resideOutsideOfPackages(
              "io.ssyncd.log.process", "io.ssyncd.testkit..", "io.ssyncd.bench..")
          .should()
          .accessTargetWhere(
              describe(
                  "starts a program",
                  access ->
                      (access.getTargetOwner().getName() + "." + access.getName())
                          .matches(
                              "java\\.lang\\.(ProcessBuilder\\.(<init>|start.*)|Runtime\\.exec)")));

  /**
   * Small files are replaced through {@link AtomicFile}. The other classes listed here rename
   * directories, file system snapshots, an operator's files, or large files written as a stream.
   */
  @ArchTest
  static void onlyAllowlistedClassesUseAtomicMove(JavaClasses classes) {
    Set<String> renaming = new TreeSet<>();
    for (JavaClass type : classes) {
      if (type.getFieldAccessesFromSelf().stream()
          .anyMatch(
              access ->
                  access.getTargetOwner().isEquivalentTo(StandardCopyOption.class)
                      && access.getName().equals("ATOMIC_MOVE"))) {
        renaming.add(type.getEnclosingClass().orElse(type).getSimpleName());
      }
    }
    assertThat(renaming)
        .as("classes that use ATOMIC_MOVE")
        .containsExactlyInAnyOrder(
            AtomicFile.class.getSimpleName(),
            "ConflictCopies",
            "DiskBlobStore",
            "BtrfsPreservedCopies",
            "BtrfsDriver",
            "DelayedSubvolumeDeleter",
            "NewClusterRestore",
            "SnapshotSaveCommand",
            "VersionStagingDirectory",
            "CrashSafeSnapshotStore",
            "ZfsPreservedCopies");
  }

  /**
   * The Pound simulator, the test kit and the benchmarks are exempt from this rule because they are
   * not part of the product.
   */
  @ArchTest
  static final ArchRule threadsAreCreatedInOneClass =
      noClasses()
          .that()
          .resideOutsideOfPackages(
              "io.ssyncd.pound.standin..", "io.ssyncd.testkit..", "io.ssyncd.bench..")
          .and()
          .doNotBelongToAnyOf(Threads.class)
          .should()
          .accessTargetWhere(
              describe("a thread is created or made a daemon", CodingRules::bypassesThreads))
          .because("Threads gives every thread a name and sets its daemon flag");

  private static final String PUBLIC_API = "The released API takes no runtime.";

  /** The classes and methods that may bypass {@code MemberRuntime}, each with its reason. */
  private static final Map<String, String> OUTSIDE_THE_RUNTIME =
      Map.ofEntries(
          entry("SystemRuntime", "It implements the runtime."),
          entry("HostClock.<clinit>", "It creates HostClock.system()."),
          entry("VipWatch.<clinit>", "It creates the view of the real host's network."),
          entry("HaproxySection.read", "The daemon always runs on the system's runtime."),
          entry("SyncNode.<init>", PUBLIC_API),
          entry("ClusterMember.<init>", PUBLIC_API),
          entry("SessionTable.<init>", PUBLIC_API + " No thread blocks under the table's lock."),
          entry("SessionTable.apply", PUBLIC_API),
          entry("ReadIsolation.<init>", "No thread blocks under its lock."),
          entry("Histories", "It reads the files of a real log, and its API takes no runtime."),
          entry("SipHash.withRandomKey", "The key protects every hash table of the process."),
          entry("LossSignal", "It forwards the timeouts that a caller sets."),
          entry("TestCluster", "It starts real members for the tests of other programs."));

  /**
   * A simulation can replay a member only if all its time, threads, waits and randomness come from
   * its runtime.
   */
  @ArchTest
  static void membersGetTimeThreadsAndRandomnessFromTheirRuntime(JavaClasses classes) {
    Set<String> unusedExceptions = new TreeSet<>(OUTSIDE_THE_RUNTIME.keySet());
    List<String> violations = new ArrayList<>();
    for (JavaClass type :
        classes.that(
            resideInAnyPackage(
                "io.ssyncd.node..",
                "io.ssyncd.table..",
                "io.ssyncd.embed..",
                "io.ssyncd.haproxy.."))) {
      String outermost = type.getName().replaceAll(".*\\.|\\$.*", "");
      for (JavaAccess<?> access : type.getAccessesFromSelf()) {
        if (bypassesRuntime(access)) {
          String method = outermost + "." + access.getOrigin().getName();
          String origin = OUTSIDE_THE_RUNTIME.containsKey(outermost) ? outermost : method;
          unusedExceptions.remove(origin);
          if (!OUTSIDE_THE_RUNTIME.containsKey(origin)) {
            violations.add(access.getDescription());
          }
        }
      }
    }
    assertThat(violations).as("code that must use its MemberRuntime instead").isEmpty();
    assertThat(unusedExceptions).as("exceptions that are no longer needed").isEmpty();
  }

  @ArchTest
  static void everyPackageHasPackageInfo(JavaClasses classes) {
    Set<String> undocumented = new TreeSet<>();
    for (JavaClass type : classes) {
      if (type.getPackage().tryGetPackageInfo().isEmpty()) {
        undocumented.add(type.getPackageName());
      }
    }
    assertThat(undocumented).as("packages without package-info.java").isEmpty();
  }

  @ArchTest
  static void everyProductPackageIsAnalyzed(JavaClasses classes) {
    for (String name : PACKAGES) {
      assertThat(classes.containPackage(name)).as(name).isTrue();
    }
  }

  private static boolean bypassesRuntime(JavaAccess<?> access) {
    if (!(access.getTarget() instanceof CodeUnitAccessTarget target)) {
      return false;
    }
    JavaClass owner = target.getOwner();
    String name = target.getName();
    List<JavaClass> parameters = target.getRawParameterTypes();
    if (owner.getName().matches("java\\..*(Future|CompletionStage)")
        || owner.isAssignableTo(CompletableFuture.class)) {
      // Without an executor, an asynchronous stage runs in the JVM's common pool.
      return name.matches("get|join|orTimeout|completeOnTimeout|delayedExecutor")
          || (name.endsWith("Async")
              && parameters.stream().noneMatch(type -> type.isEquivalentTo(Executor.class)));
    }
    String call = owner.getSimpleName() + "." + name + (parameters.isEmpty() ? "()" : "(_)");
    return BYPASSES_RUNTIME.matcher(call).matches();
  }

  private static boolean bypassesThreads(JavaAccess<?> access) {
    JavaClass owner = access.getTargetOwner();
    String name = access.getName();
    if (owner.isAssignableTo(Thread.class)) {
      return name.equals(JavaConstructor.CONSTRUCTOR_NAME) || name.equals("setDaemon");
    }
    // Without a factory, an executor creates unnamed threads that keep the JVM from exiting.
    boolean createsExecutor =
        owner.isEquivalentTo(Executors.class)
            ? name.startsWith("new")
            : owner.isAssignableTo(ThreadPoolExecutor.class)
                && name.equals(JavaConstructor.CONSTRUCTOR_NAME);
    return createsExecutor
        && access.getTarget() instanceof CodeUnitAccessTarget target
        && target.getRawParameterTypes().stream()
            .noneMatch(type -> type.isEquivalentTo(ThreadFactory.class));
  }
}
