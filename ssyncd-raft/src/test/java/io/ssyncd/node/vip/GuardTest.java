package io.ssyncd.node.vip;

import static io.ssyncd.node.vip.TrackFile.BEHIND;
import static io.ssyncd.node.vip.TrackFile.FORCE_FAULT;
import static io.ssyncd.node.vip.TrackFile.HOLDER_WITHOUT_DAEMON;
import static io.ssyncd.node.vip.TrackFile.LAST_RESORT;
import static io.ssyncd.node.vip.TrackFile.NOT_READY;
import static io.ssyncd.node.vip.TrackFile.OUTBIDDING;
import static io.ssyncd.node.vip.TrackFile.READY;
import static org.assertj.core.api.Assertions.assertThat;
import static org.awaitility.Awaitility.await;

import com.sun.net.httpserver.HttpServer;
import io.ssyncd.node.Warning;
import io.ssyncd.node.base.MaintenanceModeFlag;
import io.ssyncd.node.peer.ClientPorts;
import io.ssyncd.node.runtime.MemberRuntime;
import java.io.IOException;
import java.math.BigDecimal;
import java.net.InetSocketAddress;
import java.net.StandardProtocolFamily;
import java.net.UnixDomainSocketAddress;
import java.nio.channels.ServerSocketChannel;
import java.nio.file.Files;
import java.nio.file.Path;
import java.nio.file.StandardCopyOption;
import java.nio.file.attribute.PosixFilePermissions;
import java.util.ArrayList;
import java.util.List;
import java.util.concurrent.atomic.AtomicInteger;
import java.util.regex.Pattern;
import org.junit.jupiter.api.AfterEach;
import org.junit.jupiter.api.BeforeEach;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.io.TempDir;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.CsvSource;

/**
 * Runs the shipped script. The host "holds" 127.0.0.1, whereas 127.0.0.2 is reachable but on no
 * interface, and appears to be behind a router. The uptime stands still during a run, so that no
 * result depends on the test's speed.
 */
@Tag("keepalived")
@Tag("short")
class GuardTest {
  private static final String HELD = "http://127.0.0.1:1/";
  private static final String SILENT = "http://127.0.0.2:1/";

  @TempDir Path dir;
  private Path track;
  private Path heartbeat;
  private Path state;
  private boolean daemonWorks;
  private long addedUptimeSeconds;
  private final List<HttpServer> servers = new ArrayList<>();

  @AfterEach
  void stopServers() {
    servers.forEach(server -> server.stop(0));
  }

  @BeforeEach
  void leaveTheFilesOfAKilledLeader() throws IOException {
    track = Files.writeString(dir.resolve("ready"), "100\n");
    Files.writeString(dir.resolve("ready.stopped"), "-254\n");
    heartbeat = Files.writeString(dir.resolve("ready.alive"), "1\n");
    state = dir.resolve("ready.guard");
    replaceProgram(
        "ip",
        """
        case $* in *'route get'*) echo "$4 via 127.0.0.9 dev lo src 127.0.0.3 uid 0" && exit ;; esac
        PATH=${PATH#*:} exec ip "$@"
        """);
    replaceProgram("nft", "");
    replaceProgram("systemctl", "");
    // The daemons of other tests share this network namespace.
    replaceProgram("xargs", "");
  }

  @Test
  void leavesTheTrackFileToAWorkingDaemon() throws Exception {
    startDaemon();

    assertThat(guard(HELD)).isEqualTo(READY);
    assertThat(guard(SILENT)).isEqualTo(READY);
  }

  @Test
  void holderKeepsTheVipAlsoAfterAFailedStartOrARestartOfKeepalived() throws Exception {
    assertThat(guard(HELD)).isEqualTo(HOLDER_WITHOUT_DAEMON);
    assertThat(dir.resolve("ready.stopped")).hasSameTextualContentAs(track);

    assertThat(guard(SILENT)).isEqualTo(LAST_RESORT);
    assertThat(guard(HELD)).isEqualTo(BEHIND);
    assertThat(guard(HELD)).isEqualTo(HOLDER_WITHOUT_DAEMON);
  }

  @Test
  void standbyIsInFaultOnlyWhileTheVipResponds() throws Exception {
    awaitResponse(serve("127.0.0.2", 0, new AtomicInteger(200)));
    assertThat(Files.readString(track).strip()).isEqualTo("" + FORCE_FAULT);

    assertThat(guard(SILENT)).as("the first request without a response").isEqualTo(FORCE_FAULT);
    advanceSeconds(1);
    assertThat(guard(SILENT)).isEqualTo(LAST_RESORT);
  }

  @Test
  void afterABootWaitsOnlyForADaemonThatIsStarting() throws Exception {
    replaceProgram("systemctl", "echo 42");
    assertThat(guard(SILENT)).isEqualTo(FORCE_FAULT);
    advanceSeconds(15);
    assertThat(guard(SILENT)).isEqualTo(FORCE_FAULT);

    replaceProgram("systemctl", "");
    assertThat(guard(SILENT)).isEqualTo(LAST_RESORT);
    guard(HELD);
    assertThat(guard(HELD)).as("its proxy has no sessions").isEqualTo(BEHIND);
    advanceSeconds(15);
    assertThat(guard(HELD)).isEqualTo(HOLDER_WITHOUT_DAEMON);
  }

  @Test
  void afterABootStopsWaitingForADaemonThatNeverFinishesItsStart() throws Exception {
    replaceProgram("systemctl", "echo 42");
    guard(SILENT);
    advanceSeconds(15);
    assertThat(guard(SILENT)).isEqualTo(FORCE_FAULT);
    advanceSeconds(15);

    assertThat(guard(SILENT)).isEqualTo(LAST_RESORT);
  }

  @Test
  void aRunThatHangsEndsFault() throws Exception {
    Files.writeString(state, "1 - - -\n");
    assertThat(guard(SILENT)).isEqualTo(FORCE_FAULT);
    replaceProgram(
        "curl",
        "until grep -e -37 '%s' >'%s.seen'; do sleep 0.1; done; exit 7".formatted(track, track));

    guard(SILENT);

    assertThat(dir.resolve("ready.seen")).isNotEmptyFile();
  }

  @Test
  void aRoutedVipsResponseCountsOnlyWithoutLocalNat() throws Exception {
    String url = serve("127.0.0.2", 0, new AtomicInteger(200));
    awaitResponse(url);
    replaceProgram("nft", "echo 'type nat hook output priority -100;'");

    guard(url);
    advanceSeconds(1);

    assertThat(guard(url)).isEqualTo(LAST_RESORT);
  }

  @Test
  void outbidsAHolderWhoseBackendsFailOnlyIfItsOwnProxyServes() throws Exception {
    AtomicInteger holder = new AtomicInteger(200);
    AtomicInteger own = new AtomicInteger(503);
    String url = serve("127.0.0.2", 0, holder);
    serve("127.0.0.3", servers.get(0).getAddress().getPort(), own);
    awaitResponse(url);

    holder.set(503);
    guard(url);
    advanceSeconds(10);
    assertThat(guard(url)).isNegative();

    own.set(200);
    await().until(() -> guard(url) == OUTBIDDING);
    assertThat(guard(HELD)).isGreaterThan(OUTBIDDING);
    advanceSeconds(5);
    assertThat(guard(HELD)).isEqualTo(HOLDER_WITHOUT_DAEMON);

    guard(SILENT);
    advanceSeconds(10);
    assertThat(guard(SILENT)).as("a former holder does not bid again").isEqualTo(LAST_RESORT);
  }

  @Test
  void outbidsAFailingHolderIfItsOwnProxyListensOnlyOnTheVip() throws Exception {
    AtomicInteger holder = new AtomicInteger(200);
    String url = serve("127.0.0.2", 0, holder);
    awaitResponse(url);
    replaceProgram("ss", "");
    holder.set(503);
    guard(url);
    advanceSeconds(10);
    assertThat(guard(url)).as("its proxy does not listen at all").isNegative();

    // The holder's server is on this host, so the real ss finds a listener on the VIP.
    Files.delete(dir.resolve("ss"));
    assertThat(guard(url)).isEqualTo(OUTBIDDING);

    guard(HELD);
    guard(url);
    advanceSeconds(10);
    assertThat(guard(url)).as("each host tries once").isNegative();
  }

  /** The cases are a slow response, a full queue, a full backlog, and a refused connection. */
  @ParameterizedTest
  @CsvSource({
    "28, 000:0.001, false",
    "0, 503:0.001, false",
    "28, 000:0.000, false",
    "7, 000:0.000, true"
  })
  void takesAnOverloadedVipOnlyOnceInTenMinutes(int exitCode, String output, boolean bidsAgain)
      throws Exception {
    Files.writeString(state, "1 - - -\n");
    assertThat(watchVipFail(exitCode, output)).isEqualTo(OUTBIDDING);
    assertThat(guard(SILENT)).as("a bid lasts until it wins").isEqualTo(OUTBIDDING);
    guard(HELD);

    assertThat(watchVipFail(exitCode, output) == OUTBIDDING).isEqualTo(bidsAgain);

    addedUptimeSeconds += 600;
    assertThat(watchVipFail(exitCode, output)).isEqualTo(OUTBIDDING);
  }

  /** Lets the VIP respond and then fail, while this host's proxy works. Returns the track value. */
  private int watchVipFail(int exitCode, String output) throws Exception {
    replaceProgram("curl", "echo 200:0.001");
    guard(SILENT);
    replaceProgram(
        "curl",
        "case $* in *--connect-to*) echo 200:0.001 ;; *) echo %s; exit %d ;; esac"
            .formatted(output, exitCode));
    guard(SILENT);
    addedUptimeSeconds += 7;
    return guard(SILENT);
  }

  @Test
  void writesOnlyZeroAndFaultIfKeepalivedIgnoresTheWeight() throws Exception {
    Files.writeString(dir.resolve("ready.unweighted"), "1\n");
    assertThat(guard(HELD)).isZero();
    assertThat(guard(SILENT)).isZero();

    new MaintenanceModeFlag(dir).setEnabled(true);
    assertThat(guard(HELD)).isEqualTo(FORCE_FAULT);
  }

  @Test
  void reportsAFailingVipToADaemonThatAsks() throws Exception {
    startDaemon();
    Files.writeString(track, NOT_READY + "\n");
    awaitResponse(serve("127.0.0.2", 0, new AtomicInteger(200)));

    for (boolean watching : List.of(false, true)) {
      observe("127.0.0.2", dir).setWatchingVip(watching);
      guard(SILENT);
      advanceSeconds(4);
      assertThat(guard(SILENT)).isEqualTo(NOT_READY);
      assertThat(observe("127.0.0.2", dir).isVipFailing()).isEqualTo(watching);
    }
  }

  @Test
  void onlyALastingRecoveryOfTheDaemonRestartsTheGracePeriod() throws Exception {
    Files.writeString(state, "1 - - -\n");
    guard(SILENT);
    for (int lifetime : List.of(12, 31)) {
      startDaemon();
      advanceSeconds(lifetime);
      guard(SILENT);
      stopDaemon();
      assertThat(guard(SILENT)).isEqualTo(lifetime == 12 ? LAST_RESORT : FORCE_FAULT);
    }
  }

  @Test
  void maintenanceModeForbidsTheVip() throws Exception {
    new MaintenanceModeFlag(dir).setEnabled(true);

    assertThat(guard(HELD)).isEqualTo(FORCE_FAULT);
  }

  @Test
  void ignoresTheFilesOfAnEarlierBoot() throws Exception {
    long earlierUptime = MemberRuntime.system().uptime().toMillis() / 10 + 8_640_000;
    Files.writeString(heartbeat, earlierUptime + "\n");
    Files.writeString(state, earlierUptime + " - - -\n");

    assertThat(guard(SILENT)).isEqualTo(FORCE_FAULT);
    advanceSeconds(1);
    assertThat(guard(SILENT)).isEqualTo(LAST_RESORT);
  }

  @Test
  void ignoresADamagedStateFile() throws Exception {
    Files.writeString(state, "08 x -1 *\n");

    assertThat(guard(SILENT)).isEqualTo(FORCE_FAULT);
    advanceSeconds(12);
    assertThat(guard(SILENT)).isEqualTo(LAST_RESORT);
  }

  @Test
  void writesEveryValueIfLeadershipFollowsTheVip() throws Exception {
    Files.writeString(dir.resolve("ready.pid"), ProcessHandle.current().pid() + "\n");
    assertThat(guard(HELD, heartbeat)).as("a hung daemon yields at once").isEqualTo(BEHIND);
    startDaemon();
    assertThat(guard(HELD, heartbeat)).isEqualTo(NOT_READY);
    advanceSeconds(20);
    stopDaemon();
    assertThat(guard(HELD, heartbeat)).as("and does so again").isEqualTo(BEHIND);

    await().until(() -> guard(HELD, heartbeat) > NOT_READY);
    startDaemon();
    assertThat(guard(HELD, heartbeat)).isPositive();
    advanceSeconds(31);
    assertThat(guard(HELD, heartbeat)).isEqualTo(NOT_READY);
  }

  @Test
  void haproxyCheckFailsForASocketWithoutAProcess() throws Exception {
    Path socket = dir.resolve("admin.sock");
    ServerSocketChannel.open(StandardProtocolFamily.UNIX)
        .bind(UnixDomainSocketAddress.of(socket))
        .close();

    assertThat(run(List.of("haproxy", socket, heartbeat))).isOne();
  }

  @Test
  void haproxyCheckFailsForAHungProcessWhoseDaemonCannotHandOver() throws Exception {
    Path socket = dir.resolve("admin.sock");
    Path program =
        Files.copy(Path.of("/bin/cat"), dir.resolve("haproxy"), StandardCopyOption.COPY_ATTRIBUTES);
    Process haproxy = new ProcessBuilder(program.toString()).start();
    try (ServerSocketChannel mute = ServerSocketChannel.open(StandardProtocolFamily.UNIX)) {
      mute.bind(UnixDomainSocketAddress.of(socket));
      startDaemon();
      assertThat(run(List.of("haproxy", socket, heartbeat))).as("a ready leader").isZero();

      Files.writeString(track, TrackFile.DEGRADED + "\n");
      assertThat(run(List.of("haproxy", socket, heartbeat))).isOne();
    } finally {
      haproxy.destroy();
    }
  }

  @Test
  void daemonReportsAMissingOrMisconfiguredGuard() throws Exception {
    assertThat(observe("127.0.0.1", dir).notice(null, List.of(), List.of()).text())
        .contains("does not run the guard", "guard " + track + " http://127.0.0.1:80/ " + dir);

    guard(HELD);
    assertThat(observe("127.0.0.1", dir).notice(null, List.of(), List.of())).isNull();
    assertThat(observe("127.0.0.3", dir).notice(null, List.of(), List.of()).text())
        .contains("promotion.vip");
    assertThat(observe("127.0.0.1", dir.resolve("other")).notice(null, List.of(), List.of()).text())
        .contains("maintenance");

    guard("http://[::1]:1/");
    assertThat(observe("0::0:1", dir).isRunning()).isTrue();
    advanceSeconds(11);
    assertThat(observe("0::0:1", dir).isRunning()).isFalse();
  }

  @ParameterizedTest
  @CsvSource({
    "http://127.0.0.1/, 80, 0, false",
    "https://127.0.0.1/a:1, 443, 0, false",
    "http://127.0.0.1:8080/, 80, 8080, false",
    "http://127.0.0.1:8080/, 443, 0, true",
    "http://127.0.0.1:8o/, 80, 0, true"
  })
  void daemonReportsAPortThatClientsDoNotUse(String url, int listener, int probe, boolean reported)
      throws Exception {
    guard(url);

    Warning notice =
        observe("127.0.0.1", dir)
            .notice(
                null,
                List.of(ClientPorts.parse(List.of("*:" + listener))),
                probe == 0 ? List.of() : List.of(probe));
    if (reported) {
      assertThat(notice.text()).contains("the port", "http://127.0.0.1:" + listener + "/");
    } else {
      assertThat(notice).isNull();
    }
  }

  @Test
  void mistypedSchemeDoesNotCountAsAResponse() throws Exception {
    Files.writeString(state, "1 - - -\n");
    guard("htp://127.0.0.2:1/");
    advanceSeconds(12);

    assertThat(guard("htp://127.0.0.2:1/")).isEqualTo(LAST_RESORT);
  }

  private Guard observe(String vip, Path dataDirectory) {
    Guard guard =
        new Guard(
            RecordedKeepalived.settings(track.toString(), vip),
            dataDirectory,
            KeepalivedFiles.ON_DISK,
            new HeartbeatFile(MemberRuntime.system(), KeepalivedFiles.ON_DISK, heartbeat));
    guard.poll();
    return guard;
  }

  private void replaceProgram(String name, String commands) throws IOException {
    Files.setPosixFilePermissions(
        Files.writeString(dir.resolve(name), "#!/bin/sh\n" + commands),
        PosixFilePermissions.fromString("rwx------"));
  }

  /** Starts a server that responds with the given status, and returns its URL. */
  private String serve(String address, int port, AtomicInteger status) throws IOException {
    HttpServer server = HttpServer.create(new InetSocketAddress(address, port), 0);
    servers.add(server);
    server.createContext(
        "/",
        exchange -> {
          exchange.sendResponseHeaders(status.get(), -1);
          exchange.close();
        });
    server.start();
    return "http://" + address + ":" + server.getAddress().getPort() + "/";
  }

  /** Repeats the guard until the VIP has responded in time, which can fail on a busy host. */
  private void awaitResponse(String url) throws IOException {
    Files.writeString(state, "1 - - -\n");
    await()
        .until(
            () -> {
              guard(url);
              return Files.readString(state).contains(" 2 -");
            });
  }

  private void startDaemon() {
    daemonWorks = true;
  }

  private void stopDaemon() throws IOException {
    daemonWorks = false;
    Files.delete(heartbeat);
  }

  /** Moves the times in the guard's state into the past. */
  private void advanceSeconds(int seconds) throws IOException {
    List<String> lines = new ArrayList<>(Files.readAllLines(state));
    lines.set(
        0,
        Pattern.compile("\\d{2,}")
            .matcher(lines.get(0))
            .replaceAll(time -> "" + Math.max(0, Long.parseLong(time.group()) - 100L * seconds)));
    Files.write(state, lines);
  }

  /** Runs the guard once, and returns the track value. */
  private int guard(String url, Path... heartbeatFile) throws Exception {
    List<Object> arguments = new ArrayList<>(List.of("guard", track, url, dir));
    arguments.addAll(List.of(heartbeatFile));
    assertThat(run(arguments)).isZero();
    return Integer.parseInt(Files.readString(track).strip());
  }

  private int run(List<Object> arguments) throws Exception {
    long now = MemberRuntime.system().uptime().toMillis() / 10 + 100 * addedUptimeSeconds;
    Path uptime = Files.writeString(dir.resolve("uptime"), BigDecimal.valueOf(now, 2) + " 0\n");
    if (daemonWorks) {
      Files.writeString(heartbeat, now + "\n");
    }
    String text =
        Files.readString(Path.of("../deploy/keepalived/ssyncd-alive"))
            .replace("/proc/uptime", uptime.toString());
    ProcessBuilder script = new ProcessBuilder("/bin/sh", "-c", text, "ssyncd-alive");
    arguments.forEach(argument -> script.command().add(argument.toString()));
    script.environment().merge("PATH", dir.toString(), (old, own) -> own + ":" + old);
    return script.redirectError(ProcessBuilder.Redirect.INHERIT).start().waitFor();
  }
}
