package io.ssyncd.node.vip;

import static java.nio.charset.StandardCharsets.UTF_8;
import static java.nio.file.LinkOption.NOFOLLOW_LINKS;
import static java.nio.file.StandardOpenOption.CREATE;

import io.ssyncd.log.process.ChildProcess;
import io.ssyncd.log.process.ProcessLauncher;
import io.ssyncd.log.process.ProcessStat;
import io.ssyncd.node.runtime.MemberRuntime;
import io.ssyncd.node.vip.KeepalivedDump.Link;
import java.io.IOException;
import java.io.InputStream;
import java.net.NetworkInterface;
import java.net.SocketException;
import java.nio.file.DirectoryIteratorException;
import java.nio.file.DirectoryStream;
import java.nio.file.Files;
import java.nio.file.NoSuchFileException;
import java.nio.file.Path;
import java.time.Duration;
import java.time.Instant;
import java.util.ArrayList;
import java.util.Collections;
import java.util.HashMap;
import java.util.HashSet;
import java.util.HexFormat;
import java.util.LinkedHashSet;
import java.util.List;
import java.util.Map;
import java.util.Optional;
import java.util.Set;
import java.util.regex.Matcher;
import java.util.regex.Pattern;
import org.slf4j.Logger;
import org.slf4j.LoggerFactory;

/**
 * Requests keepalived's dump with SIGUSR1 and reads it.
 *
 * <p>The systemd unit grants no CAP_SYS_PTRACE, so the kernel hides keepalived's file descriptors,
 * namespaces and environment from the daemon. This class relies only on the files in /proc that
 * every user can read. Sending the signal needs no capability, because both run as the same user.
 */
final class KeepalivedDumpReader implements KeepalivedDumpSource {
  private static final Logger log = LoggerFactory.getLogger(KeepalivedDumpReader.class);
  private static final Path PROC = Path.of("/proc");
  private static final Path SELF = PROC.resolve("self");
  private static final Path TMP = Path.of("/tmp");

  /**
   * The {@code TMPDIR} that deploy/systemd/keepalived.conf sets. It is in memory. Any user can
   * create files in it, as in /tmp.
   */
  static final Path SHIPPED_TMPDIR = Path.of("/dev/shm");

  private static final Duration TIMEOUT = Duration.ofSeconds(3);
  private static final Duration POLL_INTERVAL = Duration.ofMillis(25);
  private static final int MAX_DUMP_BYTES = 8 << 20;

  /** The bit of SIGUSR1, signal 10, in the signal masks of /proc/PID/status. */
  private static final long SIGUSR1 = 1L << 9;

  /**
   * A real-time process with a lower limit, in microseconds, could be killed during a dump. This is
   * the soft limit, which keepalived sets to half of {@code vrrp_rlimit_rttime}.
   */
  private static final long MIN_REALTIME_LIMIT = 100_000;

  private static final Pattern STATUS =
      Pattern.compile(
          "(?s)Name:\tkeepalived.*\nPPid:\t(\\d+)\n.*\nUid:\t(\\d+)\t.*\nSigBlk:\t(\\w+)\n.*");
  private static final Pattern REALTIME_LIMIT = Pattern.compile("Max realtime timeout +(\\d+)");

  /** Matches the names that {@code data_use_instance} produces, but not keepalived_parent.data. */
  private static final String DUMP_NAMES = "keepalived{,.*}.data";

  /** Every host that uses a VMAC for the same router ID has the same MAC address on it. */
  private static final String VMAC_PREFIX = "00:00:5e:";

  /** While this file exists, no dump is requested, even after a restart of the daemon. */
  private static final String CRASH_MARK = "keepalived-died-during-dump";

  /** keepalived can still crash after it has written the part of the dump that ssyncd needs. */
  private static final Duration CRASH_WAIT = Duration.ofMillis(100);

  private static final Pattern DYING = Pattern.compile("\nState:\t[ZX]|\nCoreDumping:\t1");

  private final MemberRuntime runtime;

  /** Whether keepalived died during a dump, and {@link #CRASH_MARK} could not be written. */
  private boolean hasUnmarkedCrash;

  private boolean diedDuringLastDump;

  KeepalivedDumpReader(MemberRuntime runtime) {
    this.runtime = runtime;
  }

  /** keepalived blocks the signals that it handles, because it reads them from a signalfd. */
  private record KeepalivedProcess(Path directory, Path parent, boolean handlesSignal) {}

  @Override
  public Set<String> vrrpSockets() throws IOException {
    return KernelNetworkState.unreadBytesByVrrpSocket(SELF).keySet();
  }

  /** Several keepalived daemons can share a namespace. Their dumps are combined. */
  @Override
  public KeepalivedDump requestDump(List<Path> extraDirectories)
      throws IOException, InterruptedException {
    Path crashMark = extraDirectories.get(0).resolve(CRASH_MARK);
    refuseAfterCrash(crashMark);
    List<KeepalivedProcess> all = findProcesses();
    Set<Link> links = readLinks();
    List<KeepalivedDump.Instance> instances = new ArrayList<>();
    Duration startupDelay = Duration.ZERO;
    for (Path process : findMainProcesses(all)) {
      Set<Path> directories = findDumpDirectories(process, SHIPPED_TMPDIR);
      directories.addAll(extraDirectories);
      DumpDirectoryCheck.awaitQuickWrites(runtime, directories.iterator().next());
      Map<Path, Map<String, Object>> before = listDumps(directories);
      List<Path> children =
          all.stream()
              .filter(each -> each.parent().equals(process))
              .map(KeepalivedProcess::directory)
              .filter(child -> !hasDied(child))
              .toList();
      if (children.isEmpty()) {
        // The check of the directory can take long enough for the process ID to be reused.
        throw new IOException("keepalived has exited");
      }
      signal(process);
      try {
        KeepalivedDump dump = awaitDump(runtime, directories, before, links, instances, TIMEOUT);
        instances.addAll(dump.instances());
        for (Path child : dump.startupDelay().isZero() ? List.<Path>of() : children) {
          Duration left = dump.startupDelay().minus(ageOf(child));
          startupDelay = Collections.max(List.of(startupDelay, left));
        }
      } catch (IOException e) {
        stopDumpsIfAnyDied(process, children, crashMark);
        throw e;
      }
      runtime.sleep(CRASH_WAIT);
      stopDumpsIfAnyDied(process, children, crashMark);
    }
    return new KeepalivedDump(List.copyOf(instances), links, startupDelay);
  }

  private Duration ageOf(Path process) throws IOException {
    return ProcessStat.read(process)
        .orElseThrow(() -> new NoSuchFileException(process.toString()))
        .ageAt(runtime.uptime());
  }

  /**
   * The main process normally survives a crash. If it has ended too, an operator has probably
   * stopped keepalived, so that counts only the second time in a row.
   */
  private void stopDumpsIfAnyDied(Path main, List<Path> children, Path crashMark)
      throws IOException, InterruptedException {
    boolean diedBefore = diedDuringLastDump;
    diedDuringLastDump = children.stream().anyMatch(KeepalivedDumpReader::hasDied);
    if (diedDuringLastDump && (diedBefore || keepsRunning(main))) {
      log.warn("keepalived died while it wrote a dump, so ssyncd requests no more dumps.");
      try {
        Files.write(crashMark, new byte[0], CREATE, NOFOLLOW_LINKS);
      } catch (IOException e) {
        hasUnmarkedCrash = true;
        log.warn(
            "Cannot create {}, so a restarted daemon will request a dump again.", crashMark, e);
      }
      refuseAfterCrash(crashMark);
    }
  }

  private void refuseAfterCrash(Path crashMark) throws IOException {
    if (hasUnmarkedCrash || Files.exists(crashMark)) {
      throw new IOException(
          "keepalived died during a dump; to try again, "
              + (hasUnmarkedCrash ? "restart ssyncd" : "delete " + crashMark));
    }
  }

  private boolean keepsRunning(Path process) throws InterruptedException {
    runtime.sleep(CRASH_WAIT);
    return !hasDied(process);
  }

  private static boolean hasDied(Path process) {
    try {
      return DYING.matcher(read(process.resolve("status"))).find();
    } catch (IOException e) {
      return !Files.exists(process);
    }
  }

  /**
   * Returns the directories in /proc of keepalived's main processes, which pass the signal on. A
   * child is never signalled, because it may be about to become a check script, which SIGUSR1 would
   * kill.
   */
  private static List<Path> findMainProcesses(List<KeepalivedProcess> all) throws IOException {
    if (!Files.readSymbolicLink(SELF).toString().equals("" + ProcessHandle.current().pid())) {
      throw new IOException("/proc belongs to another PID namespace");
    }
    List<Path> main = new ArrayList<>();
    for (KeepalivedProcess process : all) {
      if (all.stream().anyMatch(other -> other.directory().equals(process.parent()))) {
        refuseIfDumpCouldKill(process.directory());
      } else if (process.handlesSignal()
          && all.stream().anyMatch(other -> other.parent().equals(process.directory()))) {
        long pid = Long.parseLong(String.valueOf(process.directory().getFileName()));
        KeepalivedRelease.requireSafeToDump(
            process.directory(),
            ProcessHandle.of(pid)
                .flatMap(each -> each.info().startInstant())
                .orElse(Instant.EPOCH));
        main.add(process.directory());
      }
    }
    if (main.isEmpty()) {
      throw new IOException("ssyncd sees no process named keepalived that runs as the same user");
    }
    return main;
  }

  /**
   * A process is in this network namespace if it sees the same VRRP sockets, because a socket's
   * inode number is unique across namespaces.
   */
  private List<KeepalivedProcess> findProcesses() throws IOException {
    Set<String> sockets = vrrpSockets();
    String user = Files.getAttribute(SELF, "unix:uid").toString();
    List<KeepalivedProcess> found = new ArrayList<>();
    for (Path process : list(PROC, "[0-9]*")) {
      try {
        Matcher status = STATUS.matcher(read(process.resolve("status")));
        if (status.matches()
            && status.group(2).equals(user)
            && !Collections.disjoint(
                sockets, KernelNetworkState.unreadBytesByVrrpSocket(process).keySet())) {
          boolean handlesSignal = (Long.parseUnsignedLong(status.group(3), 16) & SIGUSR1) != 0;
          found.add(new KeepalivedProcess(process, PROC.resolve(status.group(1)), handlesSignal));
        }
      } catch (IOException e) {
        log.trace("Skipping {}, which has exited or is hidden.", process, e);
      }
    }
    return found;
  }

  /** {@code vrrp_rt_priority} sets a limit of 10 ms of CPU time unless the user raises it. */
  private static void refuseIfDumpCouldKill(Path process) throws IOException {
    Matcher limit;
    try {
      limit = REALTIME_LIMIT.matcher(read(process.resolve("limits")));
    } catch (NoSuchFileException exited) {
      return;
    }
    if (limit.find() && Double.parseDouble(limit.group(1)) < MIN_REALTIME_LIMIT) {
      throw new IOException(
          "a dump could exceed keepalived's real-time CPU limit; set vrrp_rlimit_rttime 1000000");
    }
  }

  /**
   * The first directory is the one that keepalived's environment or an earlier dump shows, or else
   * the one that may be on a disk.
   */
  static Set<Path> findDumpDirectories(Path process, Path shippedTmpdir) throws IOException {
    Set<Path> directories = new LinkedHashSet<>();
    try {
      for (String variable : read(process.resolve("environ")).split("\0", -1)) {
        if (variable.startsWith("TMPDIR=/")) {
          directories.add(Path.of(variable.substring("TMPDIR=".length())));
        }
      }
    } catch (IOException e) {
      log.debug("Cannot read keepalived's TMPDIR, which is normal under systemd.", e);
      if (!listDumps(Set.of(shippedTmpdir)).isEmpty()) {
        directories.add(shippedTmpdir);
      }
    }
    directories.add(TMP);
    for (Path privateTmp : list(TMP, "systemd-private-*-keepalived*")) {
      if (isOwnFile(privateTmp)) {
        directories.add(privateTmp.resolve("tmp"));
      }
    }
    directories.add(shippedTmpdir);
    return directories;
  }

  /** Java can send only SIGTERM and SIGKILL, and not every host has a program named kill. */
  private static void signal(Path process) throws IOException, InterruptedException {
    String pid = String.valueOf(process.getFileName());
    try (ChildProcess kill =
        new ProcessLauncher(List.of("/bin/sh", "-c", "kill -s USR1 " + pid))
            .readInputFromDevNull()
            .discardOutput()
            .start()) {
      if (!kill.awaitExit(TIMEOUT) || kill.process().exitValue() != 0) {
        throw new IOException("ssyncd cannot send SIGUSR1 to process " + pid);
      }
    }
  }

  /**
   * Waits for a new and complete dump. The keepalived of another network namespace can write to the
   * same path, so the dump must list one of this namespace's interfaces.
   *
   * @param known the instances of the daemons that have already responded
   */
  static KeepalivedDump awaitDump(
      MemberRuntime runtime,
      Set<Path> directories,
      Map<Path, Map<String, Object>> before,
      Set<Link> links,
      List<KeepalivedDump.Instance> known,
      Duration timeout)
      throws IOException, InterruptedException {
    String problem = "keepalived wrote no keepalived.data to " + directories.iterator().next();
    long start = runtime.nanoTime();
    do {
      runtime.sleep(POLL_INTERVAL);
      for (var file : listDumps(directories).entrySet()) {
        if (!file.getValue().equals(before.get(file.getKey()))) {
          Optional<KeepalivedDump> dump = KeepalivedDump.parse(read(file.getKey()));
          if (dump.isEmpty()) {
            problem = file.getKey() + " is incomplete, too large or in an unknown format";
          } else if (Collections.disjoint(dump.get().links(), links)
              || known.containsAll(dump.get().instances())) {
            problem = file.getKey() + " was written by another keepalived";
          } else {
            return dump.get();
          }
        }
      }
    } while (runtime.nanoTime() - start < timeout.toNanos());
    throw new IOException(problem);
  }

  /** Returns the dump files, with attributes that change when keepalived replaces the file. */
  static Map<Path, Map<String, Object>> listDumps(Set<Path> directories) throws IOException {
    Map<Path, Map<String, Object>> dumps = new HashMap<>();
    for (Path directory : directories) {
      for (Path file : list(directory, DUMP_NAMES)) {
        if (Files.isRegularFile(file, NOFOLLOW_LINKS) && isOwnFile(file)) {
          dumps.put(file, Files.readAttributes(file, "unix:ino,ctime", NOFOLLOW_LINKS));
        }
      }
    }
    return dumps;
  }

  /** Any user can create files in /tmp, and a forged dump could move the VIP. */
  private static boolean isOwnFile(Path file) throws IOException {
    return Files.getAttribute(file, "unix:uid", NOFOLLOW_LINKS)
        .equals(Files.getAttribute(SELF, "unix:uid"));
  }

  private static Set<Link> readLinks() throws IOException {
    Set<Link> links = new HashSet<>();
    for (NetworkInterface each : Collections.list(NetworkInterface.getNetworkInterfaces())) {
      try {
        byte[] mac = each.getHardwareAddress();
        if (mac != null) {
          links.add(
              new Link(each.getName(), each.getIndex(), HexFormat.ofDelimiter(":").formatHex(mac)));
        }
      } catch (SocketException e) {
        log.trace("Skipping {}, which is a label or was deleted.", each.getName(), e);
      }
    }
    links.removeIf(link -> link.mac().startsWith(VMAC_PREFIX));
    return links;
  }

  private static List<Path> list(Path directory, String glob) throws IOException {
    List<Path> paths = new ArrayList<>();
    if (Files.isDirectory(directory)) {
      try (DirectoryStream<Path> entries = Files.newDirectoryStream(directory, glob)) {
        entries.forEach(paths::add);
      } catch (DirectoryIteratorException e) {
        throw new IOException("cannot list " + directory, e);
      }
    }
    return paths;
  }

  private static String read(Path file) throws IOException {
    try (InputStream in = Files.newInputStream(file)) {
      return new String(in.readNBytes(MAX_DUMP_BYTES), UTF_8);
    }
  }
}
