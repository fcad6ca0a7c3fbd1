package io.ssyncd.system.haproxy;

import static io.ssyncd.system.haproxy.ClusterSocketClient.apply;
import static io.ssyncd.system.haproxy.ClusterSocketClient.send;
import static java.nio.charset.StandardCharsets.ISO_8859_1;
import static org.assertj.core.api.Assertions.assertThat;
import static org.junit.jupiter.api.Assumptions.assumeTrue;

import io.ssyncd.system.ShowsLogsOnFailure;
import io.ssyncd.testkit.ClusterSpec;
import io.ssyncd.testkit.ControlSocketClient;
import io.ssyncd.testkit.DaemonCluster;
import io.ssyncd.testkit.ExternalCommand;
import io.ssyncd.testkit.ExternalCommand.ExitCodeAndOutput;
import io.ssyncd.testkit.HaproxyCluster;
import io.ssyncd.testkit.HaproxyProcess;
import io.ssyncd.testkit.Host;
import io.ssyncd.testkit.NetworkNamespace;
import io.ssyncd.testkit.TestClusterMember;
import io.ssyncd.testkit.UnpackedDistribution;
import java.io.IOException;
import java.net.InetAddress;
import java.net.ServerSocket;
import java.net.Socket;
import java.net.UnixDomainSocketAddress;
import java.nio.channels.Channels;
import java.nio.channels.SocketChannel;
import java.nio.file.Files;
import java.nio.file.NoSuchFileException;
import java.nio.file.Path;
import java.nio.file.attribute.PosixFilePermissions;
import java.time.Duration;
import java.util.ArrayList;
import java.util.Base64;
import java.util.List;
import java.util.regex.Matcher;
import java.util.regex.Pattern;
import java.util.stream.Stream;
import org.awaitility.Awaitility;
import org.awaitility.core.ThrowingRunnable;
import org.junit.jupiter.api.AfterAll;
import org.junit.jupiter.api.BeforeAll;
import org.junit.jupiter.api.BeforeEach;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.Timeout;
import org.junit.jupiter.api.extension.ExtendWith;
import org.junit.jupiter.api.io.CleanupMode;
import org.junit.jupiter.api.io.TempDir;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.ValueSource;

/**
 * Uses the cluster socket on one site with TLS, three balancers and a witness. With four members,
 * two balancers can reach each other and still lack a quorum.
 */
@Tag("haproxy")
@Timeout(230)
@ExtendWith(ShowsLogsOnFailure.class)
class ClusterSocketSiteTest {
  private static final String SECTIONS =
      """
        table bans type ip size 1k expire 1h store gpt0
        table rates type ip size 1k expire 1h store http_req_cnt
        table rates.others type ip size 1k expire 1h store http_req_cnt
      global
        setenv SSYNCD_OVERRIDES $DATA/haproxy
        lua-load $EXAMPLES/ssyncd-overrides.lua
      backend names
        stick-table type string len 32 size 1k expire 1h peers ssyncd store gpt0
      backend quota
        stick-table type ip size 1k expire 1h peers ssyncd store http_req_cnt
      backend quota.others
        stick-table type ip size 1k expire 1h peers ssyncd store http_req_cnt
      frontend www
        bind $DIR/www.sock accept-proxy
        http-request deny deny_status 403 if { src,table_gpt0(ssyncd/bans) eq 1 }
        http-request track-sc0 src table ssyncd/rates
        http-request set-var(txn.others) src,table_http_req_cnt(ssyncd/rates.others)
        acl too_many sc_http_req_cnt(0),add(txn.others) gt 100
        http-request track-sc1 src table ssyncd/bans if too_many
        http-request sc-set-gpt0(1) 1 if too_many
        http-request deny deny_status 429 if too_many
        http-request return status 200
      frontend tls
        bind $DIR/tls.sock ssl crt-list $SHARED/crt-list.txt
        http-request set-var(txn.site) req.hdr(host),map_str($SHARED/hosts.map)
      backend shop
        balance roundrobin
      listen pool
        bind $DIR/pool.sock
        timeout server 5m
        server web1 127.0.0.1:$PORT
        server web2 127.0.0.2:$PORT backup
      """;

  @TempDir(cleanup = CleanupMode.ON_SUCCESS)
  static Path dir;

  /** The server pool/web1. */
  private static ServerSocket web1;

  private static HaproxyCluster cluster;
  private static TestClusterMember lb1;
  private static TestClusterMember lb2;
  private static TestClusterMember lb3;
  private static TestClusterMember witness;
  private static List<TestClusterMember> balancers;
  private static String mode = "active-standby";
  private static int clients;

  @BeforeAll
  static void configure() throws IOException {
    assumeTrue(HaproxyProcess.isInstalled(), "HAProxy is not installed");
    web1 = new ServerSocket(0, 1, InetAddress.getByName("127.0.0.1"));
    Files.writeString(dir.resolve("first.pem"), newCertificate("first.test"));
    Files.writeString(dir.resolve("crt-list.txt"), dir.resolve("first.pem") + "\n");
    Files.writeString(dir.resolve("hosts.map"), "shop.test configured\n");
    ClusterSpec spec =
        ClusterSpec.inDirectory(dir)
            .setMemberNames("lb1", "lb2", "lb3", "w1")
            .markAsWitness("w1")
            .enableTls()
            .electionTimeout(Duration.ofSeconds(3))
            .addConfigLine("haproxy { mode = " + mode + ", summed-tables = [/rates, quota] }")
            .addMemberConfigLine("w1", new HaproxyProcess(dir.resolve("absent")).ssyncdSection());
    cluster = new HaproxyCluster(spec, "");
    balancers = cluster.daemons().members().subList(0, 3);
    lb1 = balancers.get(0);
    lb2 = balancers.get(1);
    lb3 = balancers.get(2);
    witness = cluster.daemons().member("w1");
    for (TestClusterMember member : balancers) {
      cluster.haproxy(member).configure(sections(member)).start();
    }
  }

  private static String sections(TestClusterMember member) {
    return SECTIONS
        .replace("$DATA", member.dataDirectory().toString())
        .replace("$EXAMPLES", Path.of("../deploy/examples").toAbsolutePath().toString())
        .replace("$SHARED", dir.toString())
        .replace("$PORT", Integer.toString(web1.getLocalPort()));
  }

  @BeforeEach
  void startMissingDaemons() {
    cluster.daemons().members().stream()
        .filter(member -> !member.isAlive())
        .forEach(TestClusterMember::start);
    awaitHealthy();
    balancers.forEach(ClusterSocketClient::awaitReady);
  }

  @AfterAll
  static void stop() throws IOException {
    if (cluster != null) {
      cluster.close();
      web1.close();
    }
  }

  @Test
  void addedServerAndCertificateOutliveAllHostsAndTheKeyStaysOnTheBalancers() throws Exception {
    String pem = newCertificate("added.test");
    Path name = dir.resolve("added.pem");
    String address = Host.createLoopbackHosts(1).get(0).address() + ":8081";
    try (HaproxyProcess machine = new HaproxyProcess(dir.resolve("machine"))) {
      machine
          .configure("listen shop\nbind " + address + "\nhttp-request return hdr backend added")
          .start();
      assertThat(
              send(lb1, "add server shop/added " + address + "; enable server shop/added")
                  + send(lb2, "new ssl cert " + name)
                  + send(lb2, "set ssl cert " + name + " <<\n" + pem)
                  + send(lb2, "commit ssl cert " + name)
                  + send(lb2, "add ssl crt-list " + dir.resolve("crt-list.txt") + " " + name))
          .containsSubsequence("New server registered", "Success!", "Success!")
          .doesNotContain("ssyncd:");
      assertAdditionsAreInUse();

      cluster.daemons().killAll();
      cluster.proxies().forEach(HaproxyProcess::close);
      for (HaproxyProcess haproxy : cluster.proxies()) {
        haproxy.start();
      }
      cluster.daemons().start();
      assertAdditionsAreInUse();
      awaitHealthy();

      lb3.kill();
      cluster.haproxy(lb3).close();
      lb3.deleteDataDirectory();
      cluster.haproxy(lb3).start();
      lb3.start();
      assertAdditionsAreInUse();
      awaitHealthy();
    }

    String key = pem.replaceAll("(?s).*BEGIN PRIVATE KEY-+\n|-+END PRIVATE.*", "");
    // The second line of the key's text, and the secret number in its binary form.
    String[] secrets = {
      key.lines().toList().get(1),
      new String(Base64.getMimeDecoder().decode(key), 36, 32, ISO_8859_1)
    };
    Path backup = dir.resolve("backup");
    lb1.runCtl("snapshot", "save", backup.toString()).assertSuccess();
    assertThat(backup).content(ISO_8859_1).contains("added.pem").doesNotContain(secrets);
    assertThat(lb1.runCtl("overrides", "list", "--reveal").assertSuccess().stdout())
        .contains("added.pem", "shop/added")
        .doesNotContain(secrets);
    for (TestClusterMember member : cluster.daemons().members()) {
      assertThat(member.readDaemonLog()).isNotEmpty().doesNotContain(secrets);
      List<Path> files = findFiles(member.directory(), secrets);
      assertThat(files.isEmpty())
          .as("%s has %s", member.name(), files)
          .isEqualTo(member == witness);
      for (Path file : files) {
        assertThat(file).startsWith(member.dataDirectory().resolve("haproxy"));
        assertThat(PosixFilePermissions.toString(Files.getPosixFilePermissions(file)))
            .as("the mode of %s", file)
            .endsWith("---");
      }
    }
  }

  /** A balancer must have the additions as soon as it ends its hold. */
  private static void assertAdditionsAreInUse() throws IOException {
    for (HaproxyProcess haproxy : cluster.proxies()) {
      haproxy.awaitEndOfHold();
      assertThat(haproxy.visit(List.of("any"))).containsExactly("added");
      String client = "openssl s_client -unix \"$0\" -servername added.test </dev/null";
      String socket = haproxy.configFile().resolveSibling("tls.sock").toString();
      assertThat(ExternalCommand.run(List.of("sh", "-c", client, socket)).stdout())
          .as(socket)
          .containsPattern("subject=CN ?= ?added.test");
    }
  }

  private static String newCertificate(String host) {
    String command =
        "openssl req -x509 -newkey ec -pkeyopt ec_paramgen_curve:prime256v1 -nodes -keyout -"
            + " -subj /CN="
            + host;
    return ExternalCommand.run(List.of(command.split(" "))).assertSuccess().stdout();
  }

  private static List<Path> findFiles(Path directory, String... texts) throws IOException {
    List<Path> found = new ArrayList<>();
    try (Stream<Path> all = Files.walk(directory)) {
      for (Path file : all.filter(Files::isRegularFile).toList()) {
        try {
          if (Stream.of(texts).anyMatch(Files.readString(file, ISO_8859_1)::contains)) {
            found.add(file);
          }
        } catch (NoSuchFileException replacedMeanwhile) {
          // The daemon is still running.
        }
      }
    }
    return found;
  }

  @Test
  void ansiblesHaproxyModuleDrainsAServer() throws IOException {
    assumeTrue(ExternalCommand.findExecutable("ansible").isPresent(), "Ansible is not installed");
    assumeTrue(
        ansible("ansible-galaxy", "collection", "list").stdout().contains("community.general"),
        "Ansible's collection community.general is not installed");

    runHaproxyModule("state=drain wait=true");
    assertEverywhere("show stat pool 4 -1", "(?m)^pool,web1,.*,DRAIN,");
    assertThat(lb3.runCtl("overrides", "list", "pool").assertSuccess().stdout())
        .containsPattern("web1.*drain.*lb2.*" + System.getProperty("user.name"));
    runHaproxyModule("state=disabled shutdown_sessions=true wait=true");
    assertEverywhere("show stat pool 4 -1", "(?m)^pool,web1,.*,MAINT,");
    runHaproxyModule("state=enabled");
    assertEverywhere("show stat pool 4 -1", "(?m)^pool,web1,.*,no check,");
  }

  private static void runHaproxyModule(String arguments) {
    ansible(
            "ansible",
            "localhost",
            "--module-name=community.general.haproxy",
            "--args=backend=pool host=web1 socket=%s %s"
                .formatted(ClusterSocketClient.pathOf(lb2), arguments))
        .assertSuccess();
  }

  private static ExitCodeAndOutput ansible(String... command) {
    return ExternalCommand.run(
        dir, Stream.concat(Stream.of("env", "LC_ALL=C.UTF-8"), Stream.of(command)).toList());
  }

  @Test
  void statusNamesTheCommandThatEndsAContradictedOverride() throws IOException {
    apply(lb1, "set server pool/web2 weight 7");
    contradictAndReset("set server pool/web2 weight 9");
    eventually(() -> assertEverywhere("get weight pool/web2", "^1 "));

    Path map = dir.resolve("hosts.map");
    apply(lb1, "set map " + map + " shop.test overridden; add map " + map + " other.test stays");
    contradictAndReset("set map " + map + " shop.test local");
    eventually(() -> assertEverywhere("show map " + map, "shop.test configured"));
    assertEverywhere("show map " + map, "other.test stays");
  }

  private static void contradictAndReset(String localCommand) throws IOException {
    assertThat(cluster.haproxy(lb2).command(localCommand)).isBlank();
    cluster
        .daemons()
        .awaitThat("a warning", () -> lb2.hasWarning("haproxy-overrides-contradicted"));
    ExitCodeAndOutput status = lb2.runCtl("status");
    assertThat(status.exitCode()).isEqualTo(1);
    Matcher advice =
        Pattern.compile("run \"ssyncdctl (overrides reset .*?)\"")
            .matcher(status.stdout().replaceAll("\\s+", " "));
    assertThat(advice.find()).as(status.stdout()).isTrue();
    lb2.runCtl(advice.group(1).split(" ")).assertSuccess();
    awaitHealthy();
  }

  @Test
  void waitSeesAnOldProcessInAnotherPidNamespace() throws Exception {
    assumeTrue(NetworkNamespace.isRunningAsRoot(), "a PID namespace needs root");
    HaproxyProcess plain = cluster.haproxy(lb3);
    plain.close();
    Path directory = plain.configFile().getParent();
    Host container = new Host("127.0.0.1", List.of("unshare", "--pid", "--fork", "--kill-child"));
    try (HaproxyProcess haproxy = new HaproxyProcess(directory, container)) {
      haproxy.configure(sections(lb3)).start().awaitEndOfHold();
      String[] wait = "overrides wait pool/web1 --state maint --idle --timeout 0".split(" ", -1);
      try (SocketChannel client = connect(lb3, "pool.sock", "");
          Socket held = web1.accept()) {
        long old = haproxy.workerPid();
        HaproxyProcess.signal("USR2", findMasterInNamespace().pid());
        eventually(() -> assertThat(haproxy.workerPid()).isNotEqualTo(old));
        haproxy.awaitEndOfHold();
        apply(lb1, "set server pool/web1 state maint");

        ExitCodeAndOutput busy = lb1.runCtl(wait);
        assertThat(busy.stdout())
            .contains("lb3: maint, 0 sessions, 1 open connection of an old HAProxy process");
        assertThat(busy.exitCode()).isEqualTo(75);
        held.getOutputStream().write("HTTP/1.0 204 Done\r\n\r\n".getBytes(ISO_8859_1));
        assertThat(readStatus(client)).isEqualTo(204);
      }
      eventually(() -> lb1.runCtl(wait).assertSuccess());
      apply(lb1, "set server pool/web1 state ready");
    } finally {
      plain.start();
    }
  }

  private static ProcessHandle findMasterInNamespace() {
    return ProcessHandle.current()
        .children()
        .filter(child -> child.info().commandLine().orElse("").matches("\\S*unshare --pid .*"))
        .flatMap(ProcessHandle::children)
        .findAny()
        .orElseThrow();
  }

  @ParameterizedTest
  @ValueSource(strings = {"active-standby", "active-active"})
  void tableCommandsHaveAppliedEverywhereWhenTheyReturn(String newMode) throws IOException {
    setMode(newMode);
    for (TestClusterMember member : balancers) {
      for (String table : List.of("ssyncd/bans", "names")) {
        // HAProxy lists a blank and a backslash in escaped form.
        String filtered = table.equals("names") ? "a\\ b\\\\c" : newClient();
        String single = newClient();
        String last = newClient();
        apply(member, "set table %s key %s data.gpt0 2".formatted(table, filtered));
        apply(member, "set table %s key %s data.gpt0 1".formatted(table, single));
        apply(member, "set table %s key %s data.gpt0 1".formatted(table, last));
        assertEntries(table, 3);
        apply(member, "clear table " + table + " key " + single);
        assertEntries(table, 2);
        apply(member, "clear table " + table + " data.gpt0 eq 2");
        assertEntries(table, 1);
        assertEverywhere("show table " + table, "key=" + last + " .*gpt0=1");
        apply(member, "clear table " + table);
        assertEntries(table, 0);
      }
    }
    assertThat(send(lb1, "clear table ssyncd/rates.others")).contains("refused", "stats.sock");
  }

  /** HAProxy must have the entries at once. A follower's replica may lag. */
  private static void assertEntries(String table, int count) throws IOException {
    assertEverywhere("show table " + table, "used:" + count + "\n");
    cluster.daemons().awaitRecordCount("haproxy", table.replace("ssyncd/", "/"), count);
  }

  @ParameterizedTest
  @ValueSource(strings = {" key CLIENT", "", " data.http_req_cnt gt 10"})
  void oldSumsDoNotBanAClientAgain(String selection) throws IOException {
    setMode("active-active");
    String client = newClient();
    apply(lb1, "set table ssyncd/rates key " + client + " data.http_req_cnt 60");
    eventually(() -> assertEverywhere("show table ssyncd/rates.others key " + client, "cnt=120"));
    assertThat(request(lb2, client)).isEqualTo(429);
    eventually(() -> assertEverywhere("show table ssyncd/bans key " + client, "gpt0=1"));

    apply(lb1, "clear table ssyncd/bans key " + client);
    apply(lb1, "clear table ssyncd/rates" + selection.replace("CLIENT", client));
    for (TestClusterMember member : List.of(lb3, lb2, lb1)) {
      assertThat(request(member, client)).as(member.name()).isEqualTo(200);
    }
    eventually(() -> assertEverywhere("show table ssyncd/rates.others key " + client, "cnt=2\n"));
  }

  @ParameterizedTest
  @ValueSource(strings = {"active-standby", "active-active"})
  void clearTableIsFinalForABalancerWhoseDaemonWasDown(String newMode) throws IOException {
    setMode(newMode);
    String single = newClient();
    String filtered = newClient();
    String kept = newClient();
    for (String client : List.of(single, filtered, kept)) {
      int tag = client.equals(filtered) ? 2 : 1;
      apply(lb1, "set table ssyncd/bans key %s data.gpt0 %d".formatted(client, tag));
      apply(lb1, "set table ssyncd/rates key %s data.http_req_cnt %d0".formatted(client, tag));
      apply(lb1, "set table names key " + client + " data.gpt0 1");
    }
    apply(lb1, "set table quota key " + single + " data.http_req_cnt 5");
    eventually(() -> assertEverywhere("show table ssyncd/rates.others key " + kept, "cnt=20"));
    eventually(() -> assertEverywhere("show table quota.others key " + single, "cnt=10"));

    lb3.kill();
    awaitQuorum(true);
    String missed = newClient();
    for (String command :
        List.of(
            "clear table names",
            "clear table quota",
            "clear table ssyncd/bans key " + single,
            "clear table ssyncd/bans data.gpt0 eq 2",
            "clear table ssyncd/rates key " + single,
            "clear table ssyncd/rates data.http_req_cnt eq 20",
            "set table ssyncd/bans key " + missed + " data.gpt0 1")) {
      assertThat(send(lb2, command).strip().lines())
          .as(command)
          .singleElement()
          .asString()
          .startsWith("ssyncd: lb3 has not");
    }
    startMissingDaemons();

    eventually(
        () -> {
          assertEverywhere("show table names", "used:0\n");
          assertEverywhere("show table ssyncd/bans key " + missed, "gpt0=1");
          for (HaproxyProcess haproxy : cluster.proxies()) {
            assertThat(haproxy.command("show table quota; show table quota.others"))
                .doesNotContainPattern("cnt=[1-9]");
            for (String table : List.of("bans", "rates", "rates.others")) {
              assertThat(haproxy.command("show table ssyncd/" + table))
                  .contains("key=" + kept + " ")
                  .doesNotContainPattern(
                      "key=(%s|%s) .*(gpt0|cnt)=[1-9]".formatted(single, filtered));
            }
          }
        });
    apply(lb3, "clear table ssyncd/bans; clear table ssyncd/rates");
  }

  @ParameterizedTest
  @ValueSource(strings = {"active-standby", "active-active"})
  void onlyTableCommandsRunWithoutAQuorum(String newMode) throws IOException {
    setMode(newMode);
    String pardoned = newClient();
    String banned = newClient();
    apply(lb1, "set table ssyncd/bans key " + pardoned + " data.gpt0 1");
    lb3.kill();
    witness.kill();
    awaitQuorum(false);

    for (String command :
        List.of(
            "set table ssyncd/bans key " + banned + " data.gpt0 1",
            "set table ssyncd/bans key " + pardoned + " data.gpt0 0",
            "set table names key typo data.gpt0 1",
            "clear table names key typo")) {
      assertThat(send(lb1, command)).as(command).contains("lb3 has not", "no quorum");
    }
    for (TestClusterMember member : List.of(lb1, lb2)) {
      assertThat(request(member, banned)).isEqualTo(403);
      assertThat(request(member, pardoned)).isEqualTo(200);
      assertThat(cluster.haproxy(member).command("show table names")).doesNotContain("typo");
    }
    for (String command :
        List.of(
            "set server pool/web2 weight 50",
            "shutdown sessions server pool/web2",
            "add map " + dir.resolve("hosts.map") + " refused.test x",
            "new ssl cert refused.pem")) {
      assertThat(send(lb1, command)).as(command).contains("refused", "no quorum", "stats.sock");
    }
    assertThat(send(lb1, "get weight pool/web2")).startsWith("1 ");

    startMissingDaemons();
    for (TestClusterMember member : balancers) {
      eventually(() -> assertThat(request(member, banned)).isEqualTo(403));
      eventually(() -> assertThat(request(member, pardoned)).isEqualTo(200));
    }
    apply(lb1, "clear table ssyncd/bans; clear table ssyncd/rates; clear table names");
  }

  @ParameterizedTest
  @ValueSource(strings = {"server-states", "maps"})
  void checkRejectsARemovedSettingAndNamesTheStep(String setting) throws IOException {
    Path config = lb1.configFile().resolveSibling("old.conf");
    Files.writeString(
        config,
        Files.readString(lb1.configFile()) + "\nssyncd.haproxy." + setting + " = [\"*\"]\n");
    String ssyncd = UnpackedDistribution.currentBuild().ssyncdPath().toString();
    ExitCodeAndOutput check =
        ExternalCommand.run(List.of(ssyncd, "--check", "-c", config.toString()));
    assertThat(check.exitCode()).isEqualTo(78);
    assertThat(check.stderr())
        .contains("haproxy." + setting, "was removed", "socket path in your scripts")
        .contains("/run/ssyncd/haproxy.sock");
  }

  private static void setMode(String newMode) {
    if (!newMode.equals(mode)) {
      for (TestClusterMember member : cluster.daemons().members()) {
        member.replaceInConfigFile("mode = " + mode, "mode = " + newMode);
        member.runCtl("reload").assertSuccess();
      }
      mode = newMode;
      awaitHealthy();
    }
  }

  private static int exitCodeOfStatus(TestClusterMember member) throws IOException {
    return member.sendRequest(ControlSocketClient.newRequest("status")).exitCode();
  }

  private static void awaitHealthy() {
    for (TestClusterMember member : cluster.daemons().members()) {
      eventually(() -> assertThat(exitCodeOfStatus(member)).as(member.name()).isZero());
    }
  }

  private static void awaitQuorum(boolean expected) {
    for (TestClusterMember member : List.of(lb1, lb2)) {
      eventually(() -> assertThat(exitCodeOfStatus(member)).isEqualTo(expected ? 1 : 2));
    }
  }

  private static String newClient() {
    return "192.0.2." + ++clients;
  }

  private static int request(TestClusterMember member, String client) throws IOException {
    String header = "PROXY TCP4 " + client + " 127.0.0.1 1024 80\r\n";
    try (SocketChannel socket = connect(member, "www.sock", header)) {
      return readStatus(socket);
    }
  }

  /** Sends the header and a request. */
  private static SocketChannel connect(TestClusterMember member, String name, String header)
      throws IOException {
    Path path = cluster.haproxy(member).configFile().resolveSibling(name);
    SocketChannel socket = SocketChannel.open(UnixDomainSocketAddress.of(path));
    socket.write(ISO_8859_1.encode(header + "GET / HTTP/1.0\r\n\r\n"));
    return socket;
  }

  private static int readStatus(SocketChannel socket) throws IOException {
    String response = new String(Channels.newInputStream(socket).readAllBytes(), ISO_8859_1);
    return Integer.parseInt(response.split(" ", 3)[1]);
  }

  private static void assertEverywhere(String command, String regex) throws IOException {
    for (TestClusterMember member : balancers) {
      assertThat(cluster.haproxy(member).command(command))
          .as("%s on %s", command, member.name())
          .containsPattern(regex);
    }
  }

  private static void eventually(ThrowingRunnable assertion) {
    Awaitility.await()
        .pollInSameThread()
        .pollInterval(Duration.ofMillis(250))
        .atMost(DaemonCluster.TIMEOUT)
        .ignoreExceptionsInstanceOf(IOException.class)
        .untilAsserted(assertion);
  }
}
