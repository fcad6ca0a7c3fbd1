package io.ssyncd.system.leases;

import static java.util.Objects.requireNonNull;
import static org.awaitility.Awaitility.await;

import io.ssyncd.system.leases.DamageWorkload.Notice;
import io.ssyncd.system.leases.LeaseHistory.Event;
import io.ssyncd.system.leases.LeaseHistory.Outcome;
import io.ssyncd.testkit.DaemonProcess;
import io.ssyncd.testkit.DelayingProxy;
import io.ssyncd.testkit.ExternalCommand;
import io.ssyncd.testkit.LoopDisk;
import io.ssyncd.testkit.NetworkNamespace;
import java.io.IOException;
import java.io.UncheckedIOException;
import java.net.InetSocketAddress;
import java.nio.file.Files;
import java.nio.file.Path;
import java.time.Duration;
import java.util.ArrayList;
import java.util.Collections;
import java.util.HashMap;
import java.util.HashSet;
import java.util.List;
import java.util.Map;
import java.util.Objects;
import java.util.Optional;
import java.util.Set;
import java.util.concurrent.TimeUnit;
import java.util.function.BooleanSupplier;
import java.util.function.Consumer;
import java.util.regex.Pattern;
import java.util.stream.Collectors;
import java.util.stream.Stream;
import org.jspecify.annotations.Nullable;
import org.slf4j.Logger;
import org.slf4j.LoggerFactory;

/**
 * JVMs that run {@link DamageWorkload} in one network namespace, each with its own {@link LoopDisk}
 * and behind its own {@link DelayingProxy}. Every wait fails as soon as a member halts without a
 * good reason. The history grows only while the caller waits. Not thread-safe.
 */
final class DamageCluster implements AutoCloseable {
  private static final Logger log = LoggerFactory.getLogger(DamageCluster.class);
  private static final Duration TIMEOUT = Duration.ofSeconds(Long.getLong("ssyncd.timeout", 90));
  private static final Pattern FULL_DISK = Pattern.compile("MiB free|No space left|disk is full");
  private static final Pattern SAVED_SNAPSHOT =
      Pattern.compile("Saved a snapshot .*? index (\\d+)");

  /** The list with which members start. The caller keeps it equal to the cluster's membership. */
  final List<Member> members = new ArrayList<>();

  private final LeaseHistory history = new LeaseHistory();
  private final List<Member> created = new ArrayList<>();
  private final List<String> events = new ArrayList<>();
  private final Path directory;
  private final long seed;
  private final Consumer<String> tally;
  private final NetworkNamespace namespace;
  private final List<String> javaCommand;
  private int runs;

  /** One host. It outlives the JVMs that run on it. */
  final class Member {
    final String name = "n" + (created.size() + 1);
    final LoopDisk disk;
    final List<String> jvmOptions = new ArrayList<>();

    /** Each of these three allows the member to halt. */
    @Nullable FileDamage damage;

    boolean diskFull;
    boolean removed;

    private Duration roundTrip = Duration.ZERO;
    private @Nullable Run run;

    /** Outlives a run that was closed or refused. */
    private @Nullable DaemonProcess jvm;

    private Member() throws IOException {
      disk = new LoopDisk(namespace, directory.resolve(name));
    }

    Path data() {
      return disk.root().resolve("data");
    }

    boolean isRunning() {
      return run != null;
    }

    void setRoundTrip(Duration time) {
      roundTrip = time;
      if (run != null) {
        run.proxy.setRoundTrip(time);
      }
    }

    DaemonProcess process() {
      return requireNonNull(jvm);
    }

    private void killJvm() {
      if (jvm != null) {
        jvm.close();
        jvm = null;
      }
    }

    @Override
    public String toString() {
      return name;
    }
  }

  /** One start of one member. */
  private final class Run {
    final Member member;
    final DelayingProxy proxy;
    final HistoryFile.Reader records;
    final DaemonProcess process;
    final int earlierLogLength;
    final boolean startedDamaged;
    final Set<String> storedFiles;
    final Set<String> newSnapshots = new HashSet<>();
    List<String> voters = List.of();
    boolean leads;
    boolean started;
    boolean closing;
    boolean closed;
    boolean killed;
    long progress = Long.MIN_VALUE;
    long acknowledgements;
    @Nullable String haltReason;

    Run(Member member) throws IOException, InterruptedException {
      this.member = member;
      startedDamaged = member.damage != null;
      storedFiles = logFiles(member);
      String host = DamageWorkload.host(member.name);
      proxy =
          namespace.callInNamespace(
              () ->
                  new DelayingProxy(
                      new InetSocketAddress(host, DamageWorkload.PORT),
                      new InetSocketAddress(host, DamageWorkload.PORT + 1)));
      proxy.setRoundTrip(member.roundTrip);
      String stem = directory.resolve("%s-%03d".formatted(member, ++runs)).toString();
      records = new HistoryFile.Reader(Files.createFile(Path.of(stem + ".history")));
      process = member.jvm == null ? launch(member, stem) : member.jvm;
      member.jvm = process;
      earlierLogLength = process.readLog().length();
      String names =
          Stream.concat(members.stream(), Stream.of(member))
              .distinct()
              .map(Member::toString)
              .collect(Collectors.joining(","));
      process.sendLine("start %d %d %s %s.history".formatted(runs, seed + runs, names, stem));
    }

    String readLog() {
      return process.readLog().substring(earlierLogLength);
    }

    boolean isPaused() {
      String text = readLog();
      return text.lastIndexOf("The Raft log is paused") > text.lastIndexOf("The Raft log resumes");
    }

    void readRecords() throws IOException {
      for (String line : records.readNewLines()) {
        String[] parts = line.split(" ", 2);
        if (Stream.of(Notice.values()).anyMatch(notice -> notice.name().equals(parts[0]))) {
          onNotice(Notice.valueOf(parts[0]), parts[1]);
        } else {
          history.add(member.name, line);
          if (parts[0].equals(Event.GRANT.name()) || line.endsWith(" " + Outcome.APPLIED)) {
            acknowledgements++;
          }
        }
      }
    }

    void onNotice(Notice notice, String text) {
      switch (notice) {
        case STATUS -> {
          List<String> words = List.of(text.split(" "));
          started = true;
          leads = Boolean.parseBoolean(words.get(0));
          String snapshot = words.get(1);
          if (!snapshot.equals("0") && !storedFiles.contains("ssyncd-" + snapshot + ".snapshot")) {
            newSnapshots.add(snapshot);
          }
          voters = words.subList(2, words.size());
        }
        case PROGRESS -> progress = Long.parseLong(text);
        case HALTED -> haltReason = text;
        case CLOSED -> closed = true;
        case NOT_SERVING -> {
          if (member.damage == null && !member.diskFull && !member.removed && !closing) {
            throw new AssertionError("The undamaged " + member + " refused a read: " + text);
          }
        }
      }
    }

    void release() throws IOException {
      member.run = null;
      proxy.close();
      records.close();
    }

    /** Called after the member has closed, or its JVM has exited. */
    void end() throws IOException {
      boolean crashed = !closed && !killed;
      readRecords();
      release();
      var unused = history.takeReply(member.name);
      SAVED_SNAPSHOT
          .matcher(readLog())
          .results()
          .forEach(
              saved -> {
                tally.accept("snapshots saved");
                newSnapshots.remove(saved.group(1));
              });
      newSnapshots.forEach(index -> tally.accept("snapshots received"));
      if (crashed || haltReason != null) {
        judgeHalt();
      }
    }

    void judgeHalt() {
      String reason = Objects.requireNonNullElse(haltReason, "");
      String event =
          haltReason == null ? "crashed:" + process.readLogTail(25) : "halted: " + reason;
      note("%s %.250s".formatted(member, event));
      FileDamage damage = member.damage;
      if (damage == null) {
        if (!(member.diskFull && FULL_DISK.matcher(reason).find())
            && !(member.removed && haltReason != null)) {
          throw new AssertionError("The undamaged " + member + " " + event);
        }
      } else if (damage.isNamedIn(reason)) {
        tally.accept(startedDamaged ? "damage named after a start" : "damage named while running");

      } else {
        throw new AssertionError(
            "%s did not name its damaged file (%s), but %s".formatted(member, damage, event));
      }
    }
  }

  /**
   * @param javaCommand the command that starts a JVM, without the main class
   * @param tally counts an event for the run's summary
   */
  DamageCluster(Path directory, long seed, List<String> javaCommand, Consumer<String> tally)
      throws IOException, InterruptedException {
    this.directory = Files.createDirectory(directory);
    this.seed = seed;
    this.javaCommand = javaCommand;
    this.tally = tally;
    this.namespace = NetworkNamespace.create();
  }

  /** Adds a host with an empty disk to {@link #members}, and does not start it. */
  Member createMember() throws IOException {
    Member member = new Member();
    created.add(member);
    members.add(member);
    return member;
  }

  List<Member> running() {
    return members.stream().filter(Member::isRunning).toList();
  }

  private List<Run> runsOf(List<Member> some) {
    return some.stream().flatMap(member -> Stream.ofNullable(member.run)).toList();
  }

  private static Set<String> logFiles(Member member) {
    String[] names = member.data().resolve("log").toFile().list();
    return names == null ? Set.of() : Set.copyOf(List.of(names));
  }

  void start(List<Member> some) throws IOException, InterruptedException {
    for (Member member : some) {
      note("start " + member);
      member.run = new Run(member);
    }
  }

  private DaemonProcess launch(Member member, String stem) {
    tally.accept("JVMs started");
    List<String> command = new ArrayList<>(member.disk.commandPrefix());
    command.addAll(javaCommand);
    command.addAll(member.jvmOptions);
    Collections.addAll(
        command,
        "-XX:ErrorFile=" + stem + ".crash",
        DamageWorkload.class.getName(),
        member.name,
        member.disk.mountPoint().resolve("data").toString());
    return DaemonProcess.launch(
        command, member.disk.environmentVariables(), Path.of(stem + ".log"));
  }

  /** Sends SIGKILL to all these members before it waits for any of them. */
  void kill(List<Member> some) throws IOException {
    for (Run run : runsOf(some)) {
      run.killed = run.process.isAlive();
      ProcessHandle.of(run.process.pid()).ifPresent(ProcessHandle::destroyForcibly);
    }
    for (Run run : runsOf(some)) {
      note("kill " + run.member);
      run.member.killJvm();
      run.end();
    }
    some.forEach(Member::killJvm);
  }

  void shutDown(List<Member> some) throws Exception {
    for (Run run : runsOf(some)) {
      note("close " + run.member);
      run.closing = true;
      send(run, "close");
    }
    awaitExit(some);
  }

  /** A full disk pauses the log, unless it halts the member or keeps it from starting. */
  void awaitPauseOrExit(List<Member> some) throws Exception {
    await("the pause of " + some, () -> runsOf(some).stream().allMatch(Run::isPaused));
  }

  void awaitExit(List<Member> some) throws Exception {
    await("the exit of " + some, () -> runsOf(some).isEmpty());
  }

  /** Repeats a command on each of these members until it succeeds or the member has halted. */
  void execute(List<Member> some, String command) throws Exception {
    List<Member> pending = new ArrayList<>(some);
    runsOf(pending).forEach(run -> send(run, command));
    await(
        "'" + command + "' on " + some,
        () -> {
          for (Run run : runsOf(pending)) {
            Optional<Long> reply = history.takeReply(run.member.name);
            if (reply.equals(Optional.of(0L))) {
              send(run, command);
            } else if (reply.isPresent()) {
              pending.remove(run.member);
            }
          }
          return runsOf(pending).isEmpty();
        });
  }

  private static void send(Run run, String command) {
    try {
      run.process.sendLine(command);
    } catch (UncheckedIOException e) {
      log.debug("{} has just exited. The next poll judges the reason.", run.member, e);
    }
  }

  /** Makes the running members save a snapshot and compact their logs. */
  void compact() throws Exception {
    note("compact " + running());
    Map<Member, Set<String>> before = new HashMap<>();
    running().forEach(member -> before.put(member, logFiles(member)));
    execute(running(), "snapshot");
    before.forEach(
        (member, files) -> {
          if (!logFiles(member)
              .containsAll(files.stream().filter(name -> name.endsWith(".log")).toList())) {
            tally.accept("compactions");
          }
        });
  }

  Member awaitLeader() throws Exception {
    await("one leader", () -> runsOf(members).stream().filter(run -> run.leads).count() == 1);
    return runsOf(members).stream().filter(run -> run.leads).findAny().orElseThrow().member;
  }

  /** Waits until the running members report exactly {@link #members} as the voters. */
  void awaitVoters() throws Exception {
    Set<String> names = members.stream().map(Member::toString).collect(Collectors.toSet());
    await(
        "the voters " + members,
        () -> runsOf(members).stream().allMatch(run -> names.equals(Set.copyOf(run.voters))));
  }

  /** Waits until each running member has served new calls, has halted, or has a full disk. */
  void awaitProgress() throws Exception {
    long now = System.nanoTime();
    runsOf(members).forEach(run -> send(run, "wake"));
    await(
        "progress on " + running(),
        () -> runsOf(members).stream().allMatch(run -> run.member.diskFull || run.progress > now));
  }

  /** Returns just after one of these members has acknowledged a write or granted a lease. */
  void awaitAcknowledgement(List<Member> some) throws Exception {
    poll();
    for (Run run : runsOf(some)) {
      run.acknowledgements = 0;
      send(run, "wake");
    }
    await(
        "a write on " + some,
        () -> runsOf(some).stream().anyMatch(run -> run.acknowledgements > 0));
  }

  /**
   * Lets the current fault last for this time, after the running members have opened their logs.
   */
  void runFor(Duration time) throws Exception {
    await("the start of " + running(), () -> runsOf(members).stream().allMatch(run -> run.started));
    long end = System.nanoTime() + time.toNanos();
    await("the end of the fault", () -> System.nanoTime() - end > 0);
  }

  void await(String description, BooleanSupplier condition) throws Exception {
    long began = System.nanoTime();
    for (poll(); !condition.getAsBoolean(); poll()) {
      if (System.nanoTime() - began > TIMEOUT.toNanos()) {
        List<Member> stalled =
            runsOf(members).stream()
                .filter(run -> run.progress < began)
                .map(run -> run.member)
                .toList();
        throw new AssertionError(
            "Timed out waiting for " + description + ". The clients of " + stalled + " stalled.");
      }
      TimeUnit.MILLISECONDS.sleep(10);
    }
    long seconds = TimeUnit.NANOSECONDS.toSeconds(System.nanoTime() - began);
    if (seconds >= 10) {
      note("waited " + seconds + " s for " + description);
    }
  }

  private void poll() throws IOException {
    for (Run run : runsOf(created)) {
      run.readRecords();
      if (!run.process.isAlive()) {
        run.member.killJvm();
        run.end();
      } else if (run.closed) {
        run.end();
      }
    }
  }

  /** Pauses the clients, and checks the whole history against every member's entries. */
  void check() throws Exception {
    for (String command : List.of("pause", "settle", "report")) {
      execute(members, command);
    }
    var violations = history.checkWithFinalEntries(members.size());
    history.forgetFinalEntries();
    if (!violations.isEmpty()) {
      throw new AssertionError("The history violates " + violations.keySet() + ".");
    }
    execute(members, "resume");
  }

  void note(String event) {
    log.info("Seed {}: {}", seed, event);
    events.add("%1$tT.%1$tL %2$s".formatted(System.currentTimeMillis(), event));
  }

  /** Saves the members' thread dumps and directories, and returns the recent events. */
  String saveEvidence() throws IOException {
    Path jstack = Path.of(System.getProperty("java.home"), "bin", "jstack");
    for (Run run : runsOf(created)) {
      var dump =
          ExternalCommand.run(List.of("timeout", "20", jstack.toString(), "" + run.process.pid()));
      Files.writeString(directory.resolve(run.member + ".threads"), dump.stdout() + dump.stderr());
    }
    created.forEach(Member::killJvm);
    for (Member member : created) {
      if (Files.exists(member.data())) {
        ExternalCommand.run(
                List.of("cp", "-a", "" + member.data(), "" + directory.resolve(member.name)))
            .assertSuccess();
      }
    }
    Files.write(directory.resolve("events"), events);
    List<String> lines =
        new ArrayList<>(events.subList(Math.max(0, events.size() - 20), events.size()));
    history
        .check()
        .forEach(
            (invariant, examples) -> lines.add(invariant + ": %.300s".formatted(examples.get(0))));
    lines.add("The logs, histories and data are in " + directory + ".");
    return String.join("\n", lines);
  }

  @Override
  public void close() throws IOException, InterruptedException {
    try (namespace) {
      created.forEach(Member::killJvm);
      for (Run run : runsOf(created)) {
        run.release();
      }
    }
  }
}
