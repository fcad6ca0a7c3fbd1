package io.ssyncd.testkit;

import com.fasterxml.jackson.databind.JsonNode;
import java.io.IOException;
import java.io.UncheckedIOException;
import java.nio.file.Files;
import java.nio.file.Path;
import java.time.Duration;
import java.util.ArrayList;
import java.util.HashMap;
import java.util.List;
import java.util.Map;
import java.util.Optional;
import java.util.Set;
import java.util.TreeMap;
import java.util.concurrent.Callable;
import java.util.concurrent.ConcurrentHashMap;
import java.util.concurrent.atomic.AtomicLong;
import java.util.function.BooleanSupplier;
import java.util.function.Supplier;
import java.util.stream.Collectors;
import org.awaitility.Awaitility;
import org.awaitility.core.ConditionTimeoutException;
import org.slf4j.Logger;
import org.slf4j.LoggerFactory;

/**
 * A test cluster of daemon processes. When a wait times out, the error shows each member's status
 * and the end of its log. Not thread-safe, except for {@link #describeAllClustersInJvm}.
 */
public final class DaemonCluster implements AutoCloseable {
  /**
   * Timeout for each wait on the cluster. It is generous because test machines may be overloaded.
   */
  public static final Duration TIMEOUT =
      Duration.ofSeconds(Long.getLong("ssyncd.patience.seconds", 90));

  public static final String MEMBER_HEADING_PREFIX = "\n=== ";

  private static final Logger log = LoggerFactory.getLogger(DaemonCluster.class);
  private static final Duration POLL = Duration.ofMillis(20);
  private static final Set<DaemonCluster> ALL_CLUSTERS = ConcurrentHashMap.newKeySet();

  private final List<TestClusterMember> members;

  private DaemonCluster(List<TestClusterMember> members) {
    this.members = List.copyOf(members);
    ALL_CLUSTERS.add(this);
  }

  static DaemonCluster of(ClusterSpec spec) {
    List<Host> hosts =
        spec.hosts.isEmpty() ? Host.createLoopbackHosts(spec.names.size()) : spec.hosts;
    if (hosts.size() != spec.names.size()) {
      throw new IllegalArgumentException(hosts.size() + " hosts for " + spec.names);
    }
    if (spec.tls) {
      makeCertificates(spec);
    }
    List<TestClusterMember> members = new ArrayList<>();
    for (int i = 0; i < hosts.size(); i++) {
      String name = spec.names.get(i);
      MemberFiles files = new MemberFiles(spec.directory.resolve(name));
      try {
        files.writeConfigFiles(spec, name, hosts);
      } catch (IOException e) {
        throw new UncheckedIOException(e);
      }
      Optional<MovableClock> clock =
          Optional.of(files.clockOffsetFile())
              .filter(any -> spec.movableClocks)
              .map(MovableClock::create);
      Map<String, String> clockEnvironment =
          clock.map(MovableClock::environmentVariables).orElse(Map.of());
      Map<String, RestartablePoundSimulator> pounds = new TreeMap<>();
      spec.farms.forEach(
          (farm, what) ->
              pounds.put(
                  farm,
                  new RestartablePoundSimulator(
                      files.poundDirectory(),
                      what,
                      clockEnvironment,
                      "--moves-buffer",
                      Boolean.toString(spec.slowPounds))));
      Map<String, String> environment = new HashMap<>(spec.environment);
      environment.putAll(spec.environmentOf.getOrDefault(name, Map.of()));
      environment.putAll(clockEnvironment);
      members.add(new TestClusterMember(name, hosts.get(i), files, pounds, environment, clock));
    }
    return new DaemonCluster(members);
  }

  private static void makeCertificates(ClusterSpec spec) {
    List<String> command = new ArrayList<>();
    command.add(UnpackedDistribution.currentBuild().ssyncdPath().toString());
    command.addAll(List.of("tls", "init", "--cluster", "test"));
    command.addAll(List.of("--dir", MemberFiles.certificateDirectory(spec).toString()));
    spec.names.forEach(name -> command.addAll(List.of("--member", name)));
    ExternalCommand.run(Path.of("."), command, TIMEOUT).assertSuccess();
  }

  /**
   * Returns the status and logs of every cluster in this JVM whose files still exist. Closed
   * clusters are included, because a failing test may already have closed its cluster.
   */
  public static String describeAllClustersInJvm() {
    ALL_CLUSTERS.removeIf(cluster -> !cluster.allMemberDirectoriesExist());
    return ALL_CLUSTERS.stream()
        .map(DaemonCluster::describeMemberStatusesAndLogTails)
        .collect(Collectors.joining());
  }

  private boolean allMemberDirectoriesExist() {
    return members.stream().allMatch(member -> Files.exists(member.directory()));
  }

  /** Returns all members, in the order of the cluster specification. */
  public List<TestClusterMember> members() {
    return members;
  }

  /** Returns the member with the given name, or throws if there is none. */
  public TestClusterMember member(String name) {
    return members.stream()
        .filter(member -> member.name().equals(name))
        .findFirst()
        .orElseThrow(() -> new IllegalArgumentException("no member " + name));
  }

  /** Returns the members whose daemons are running and not suspended. */
  public List<TestClusterMember> runningMembers() {
    return members.stream().filter(TestClusterMember::isAliveAndNotSuspended).toList();
  }

  /** Starts the Pound of each configured farm on every member, unless it is already running. */
  public DaemonCluster startPounds() {
    members.stream()
        .flatMap(member -> member.pounds().values().stream())
        .filter(pound -> !pound.isAlive())
        .forEach(RestartablePoundSimulator::start);
    return this;
  }

  /** Starts every daemon that is not running, without waiting for startup. */
  public DaemonCluster start() {
    members.stream().filter(member -> !member.isAlive()).forEach(TestClusterMember::start);
    return this;
  }

  /** Starts the daemons of the named members, without waiting for startup. */
  public DaemonCluster start(String... names) {
    for (String name : names) {
      member(name).start();
    }
    return this;
  }

  /** Returns why this machine cannot simulate wall clock changes, or empty if it can. */
  public static Optional<String> movableClocksUnavailableReason() {
    return MovableClock.unavailableReason();
  }

  /**
   * Shifts the wall clock of a member's running daemon and Pounds forward or backward. The cluster
   * must have been built with {@link ClusterSpec#enableMovableClocks}.
   */
  public void shiftClock(TestClusterMember member, Duration by) {
    member.clock().shiftTime(by);
  }

  /**
   * Restarts a farm's Pound on {@code killedMember} if all of the farm's running Pounds have
   * stopped sending session events. Without events, no new session could be replicated.
   *
   * <p>This is needed because killing a daemon can make its Pound stop sending events until that
   * Pound is restarted.
   */
  public void restartPoundIfFarmSendsNoEvents(TestClusterMember killedMember) {
    killedMember
        .pounds()
        .forEach(
            (farm, pound) -> {
              List<RestartablePoundSimulator> alive =
                  members.stream()
                      .map(member -> member.pound(farm))
                      .filter(RestartablePoundSimulator::isAlive)
                      .toList();
              if (pound.isAlive()
                  && alive.stream().allMatch(RestartablePoundSimulator::hasStoppedSendingEvents)) {
                log.info(
                    "all Pounds of {} are deaf: that of {} is restarted",
                    farm,
                    killedMember.name());
                pound.kill();
                pound.start();
              }
            });
  }

  /** Sends SIGKILL to every running daemon. */
  public void killAll() {
    members.stream().filter(TestClusterMember::isAlive).forEach(TestClusterMember::kill);
  }

  /**
   * Waits until all running members agree on a leader and that leader replicates its local changes
   * (state INGESTING). Returns the leader.
   */
  public TestClusterMember awaitLeader() {
    return await("a leader that ingests, known to all", this::findLeaderAgreedByAllMembers);
  }

  /** Waits for a leader and returns the other running members. */
  public List<TestClusterMember> followers() {
    TestClusterMember leader = awaitLeader();
    return runningMembers().stream().filter(member -> member != leader).toList();
  }

  private Optional<TestClusterMember> findLeaderAgreedByAllMembers() {
    List<JsonNode> statuses = statuses();
    Set<String> leaders =
        statuses.stream().map(s -> s.path("leader").asText("")).collect(Collectors.toSet());
    if (statuses.size() != runningMembers().size() || leaders.size() != 1) {
      return Optional.empty();
    }
    return runningMembers().stream()
        .filter(member -> leaders.contains(member.name()))
        .filter(
            member ->
                member
                    .status()
                    .filter(s -> s.path("state").asText().equals("INGESTING"))
                    .isPresent())
        .findFirst();
  }

  /** Waits until all running members have the same applied index, record counts and digest. */
  public JsonNode awaitReplicatedStateConvergence() {
    return await("equal counts and digests at one index", () -> findConvergedStatus(statuses()));
  }

  /**
   * Waits until all running members have identical state with the given number of sessions for the
   * farm.
   */
  public JsonNode awaitSessionCount(String farm, int count) {
    return awaitRecordCount("http", farm, count);
  }

  /**
   * Waits until all running members have identical state with the given number of records in one
   * farm, table or map.
   */
  public JsonNode awaitRecordCount(String recordKind, String farmTableOrMap, int count) {
    return await(
        count + " records of " + recordKind + " " + farmTableOrMap + " in all equal tables",
        () ->
            findConvergedStatus(statuses())
                .filter(
                    s ->
                        s.path("sessions").path(recordKind).path(farmTableOrMap).asInt() == count));
  }

  private Optional<JsonNode> findConvergedStatus(List<JsonNode> statuses) {
    boolean all = statuses.size() == runningMembers().size() && !statuses.isEmpty();
    long different =
        statuses.stream()
            .map(s -> s.path("appliedIndex") + " " + s.path("digest") + " " + s.path("sessions"))
            .distinct()
            .count();
    return all && different == 1 ? Optional.of(statuses.get(0)) : Optional.empty();
  }

  /** Returns the status of each running member that responds. */
  public List<JsonNode> statuses() {
    return runningMembers().stream().flatMap(member -> member.status().stream()).toList();
  }

  /** Polls until the condition is true, or fails with diagnostics after the timeout. */
  public void awaitThat(String description, BooleanSupplier condition) {
    await(
        description, () -> condition.getAsBoolean() ? Optional.of(description) : Optional.empty());
  }

  /**
   * Polls until the supplier returns a value. The pause between polls grows with the duration of
   * the previous poll, so that expensive polls leave CPU time for the daemons under test.
   *
   * @param description describes the awaited condition in the {@link AssertionError}
   */
  public <T> T await(String description, Supplier<Optional<T>> probe) {
    AtomicLong tookNanos = new AtomicLong();
    Callable<Optional<T>> timed =
        () -> {
          long from = System.nanoTime();
          Optional<T> found = probe.get();
          // The pause before the next poll is extended by the duration of this poll. Limit the
          // extension, so that one slow poll cannot cause a pause that uses up the timeout.
          tookNanos.set(Math.min(System.nanoTime() - from, TIMEOUT.toNanos() / 30));
          return found;
        };
    try {
      return Awaitility.await()
          .pollInSameThread()
          .atMost(TIMEOUT)
          .pollInterval((pollCount, before) -> POLL.plusNanos(tookNanos.get()))
          .pollDelay(Duration.ZERO)
          .until(timed, Optional::isPresent)
          .orElseThrow();
    } catch (ConditionTimeoutException e) {
      throw new AssertionError(
          "not within " + TIMEOUT + ": " + description + describeMemberStatusesAndLogTails(), e);
    }
  }

  public String describeMemberStatusesAndLogTails() {
    return members.stream()
        .map(TestClusterMember::describeStatusAndLogTail)
        .collect(Collectors.joining());
  }

  /** Kills all daemons and Pounds that are still running. */
  @Override
  public void close() {
    members.forEach(TestClusterMember::close);
  }
}
