package io.ssyncd.haproxy.override;

import static org.assertj.core.api.Assertions.assertThat;

import io.ssyncd.log.io.Checksums;
import io.ssyncd.log.io.FieldWriter;
import io.ssyncd.session.Kind;
import io.ssyncd.session.Mutation;
import io.ssyncd.session.Scope;
import io.ssyncd.testkit.HaproxyProcess;
import java.io.IOException;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.ArrayList;
import java.util.List;
import java.util.Optional;
import java.util.Random;
import java.util.concurrent.FutureTask;
import java.util.stream.Collectors;
import java.util.stream.IntStream;
import org.junit.jupiter.api.BeforeEach;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;

@Tag("haproxy")
class MapOverridesTest extends SocketFixture {
  private static final String FILE = "a 1\nb 2\nb 3\nc 4\n";

  private Path map;
  private Path acl;
  private String sections;

  @BeforeEach
  void writeFiles() throws IOException {
    map = write("routes.map", FILE);
    acl = write("blocked.acl", "192.0.2.1\n");
    sections =
        """
        backend shop
          http-request set-var(txn.route) path,map_beg(%s)
          http-request deny if { src -f %s }
        """
            .formatted(map, acl);
  }

  private List<String> mapOf(Balancer balancer) throws IOException {
    return entries(balancer.haproxy, "map", map);
  }

  private List<String> aclOf(Balancer balancer) throws IOException {
    return entries(balancer.haproxy, "acl", acl);
  }

  /** Replaces the version and the references, which differ between processes. */
  private String expand(String command, HaproxyProcess haproxy, int index) throws IOException {
    List<String> lines =
        haproxy.command("show map " + map).lines().filter(line -> !line.isEmpty()).toList();
    return command.replace(
        "$REF", lines.isEmpty() ? "none" : "#" + lines.get(index % lines.size()).split(" ", 2)[0]);
  }

  private interface Socket {
    String send(String command) throws IOException;
  }

  private String commitVersion(Socket socket, List<String> lines) throws IOException {
    String version = "@" + socket.send("prepare map " + map).replaceAll("\\D", "");
    String added =
        lines.isEmpty()
            ? ""
            : socket.send(
                "add map %s %s <<\n%s\n".formatted(version, map, String.join("\n", lines)));
    return added + socket.send("commit map " + version + " " + map);
  }

  @Test
  void randomCommandsEqualThoseToAPlainHaproxyAndSurviveAnything() throws IOException {
    long seed = Long.getLong("ssyncd.seed", System.nanoTime());
    Random random = new Random(seed);
    HaproxyProcess plain = startPlain(sections);
    List<Balancer> all = List.of(start(sections), start(sections));
    List<String> forms =
        List.of(
            "add map MAP KEY NUMBER",
            "add map MAP KEY NUMBER",
            "add map MAP <<\nKEY NUMBER\nz%,\\ NUMBER two\n",
            "set map MAP KEY NUMBER",
            "set map MAP $REF NUMBER",
            "del map MAP KEY",
            "del map MAP $REF",
            "add acl ACL 192.0.2.NUMBER",
            "del acl ACL 192.0.2.NUMBER");
    List<String> history = new ArrayList<>();
    for (int step = 0; step < 150; step++) {
      Balancer balancer = all.get(random.nextInt(2));
      int choice = random.nextInt(30);
      if (choice < 3) {
        history.add(balancer.name + ": " + List.of("reload", "restart daemon", "both").get(choice));
        Optional.of(balancer).filter(unused -> choice > 0).ifPresent(Balancer::stopDaemon);
        if (choice != 1) {
          balancer.haproxy.reload();
        }
        Optional.of(balancer).filter(unused -> choice > 0).ifPresent(Balancer::startDaemon);
        balancer.awaitHold();
      } else if (choice == 3) {
        List<String> lines =
            random.ints(random.nextInt(5), 0, 6).mapToObj(i -> (char) ('a' + i) + " " + i).toList();
        history.add(balancer.name + ": commit " + lines);
        assertThat(commitVersion(balancer::send, lines))
            .isEqualTo(commitVersion(plain::command, lines));
      } else {
        String command =
            (choice == 4
                    ? random.nextBoolean() ? "clear map MAP" : "clear acl ACL"
                    : forms.get(random.nextInt(forms.size())))
                .replace("KEY", String.valueOf((char) ('a' + random.nextInt(6))))
                .replace("NUMBER", String.valueOf(1 + random.nextInt(4)))
                .replace("MAP", map.toString())
                .replace("ACL", acl.toString());
        int index = random.nextInt(100);
        history.add(balancer.name + ": " + command.replace(directory + "/", "") + " /" + index);
        assertThat(balancer.send(expand(command, balancer.haproxy, index)))
            .as("seed %d: %s", seed, history)
            .isEqualTo(plain.command(expand(command, plain, index)));
      }
      for (Balancer each : all) {
        assertThat(mapOf(each))
            .as("%s, seed %d: %s", each.name, seed, history)
            .isEqualTo(entries(plain, "map", map));
        assertThat(aclOf(each))
            .as("%s, seed %d: %s", each.name, seed, history)
            .containsExactlyInAnyOrderElementsOf(entries(plain, "acl", acl));
      }
    }
    assertThat(mapOf(start(sections)))
        .as("a new host, seed %d", seed)
        .isEqualTo(entries(plain, "map", map));
    resetAll();
    for (Balancer each : balancers) {
      eventually(
          () ->
              assertThat(mapOf(each))
                  .as("seed %d: %s", seed, history)
                  .isEqualTo(FILE.lines().toList()));
    }
    eventually(() -> assertThat(count(Kind.HAPROXY_MAP)).isZero());
  }

  @Test
  void anAgentsEntriesAreLeftAlone() throws IOException {
    Balancer one = start(sections);
    Balancer two = start(sections);
    two.haproxy.command("add map %1$s agent 9; del map %1$s c".formatted(map));
    one.run("add map %1$s d 5; del map %1$s a".formatted(map));
    resetAll();
    eventually(() -> assertThat(mapOf(two)).containsExactly("a 1", "b 2", "b 3", "agent 9"));
    two.reload();
    assertThat(mapOf(two)).isEqualTo(mapOf(one)).isEqualTo(FILE.lines().toList());
  }

  @Test
  void aRejectedPayloadChangesNothing() throws IOException {
    Path networks = write("networks.map", "192.0.2.0/24 x\n");
    Balancer one =
        start("backend shop\n http-request set-var(txn.a) src,map_ip(%s)".formatted(networks));
    assertThat(one.send("add map " + networks + " <<\n192.0.2.7 y\nnonsense z\n"))
        .contains("nonsense");
    assertThat(entries(one.haproxy, "map", networks)).containsExactly("192.0.2.0/24 x");
    assertThat(log).isEmpty();
  }

  @Test
  void numbersAndVersionsAreTranslated() throws IOException {
    Balancer one = start(sections);
    Balancer two = start("backend first\n acl first path /x\n" + sections);
    two.haproxy.command("prepare map %1$s; prepare map %1$s".formatted(map));
    String id = one.haproxy.command("show map").lines().toList().get(1).split(" ", 2)[0];
    one.run("add map @0 #" + id + " d 5");
    assertThat(mapOf(two)).endsWith("d 5");
    one.send("prepare map #%1$s; add map @1 #%1$s e 6".formatted(id));
    assertThat(mapOf(two)).doesNotContain("e 6");
    one.run("commit map @1 #" + id);
    assertThat(mapOf(two)).containsExactly("e 6");
  }

  @Test
  void aLargeVersionAppearsAtOnce() throws Exception {
    Balancer one = start(sections);
    Balancer two = start(sections);
    one.send("prepare map " + map);
    for (int start = 0; start < 30_000; start += 500) {
      one.run(
          IntStream.range(start, start + 500)
              .mapToObj(i -> "/path/" + i + " " + i + "\n")
              .collect(Collectors.joining("", "add map @1 " + map + " <<\n", "")));
    }
    FutureTask<String> commit = new FutureTask<>(() -> one.send("commit map @1 " + map));
    new Thread(commit).start();
    while (!commit.isDone()) {
      // If the first new key is there, then the last one, which is read later, must be too.
      assertThat(
              two.haproxy.command("get map %1$s /path/0; get map %1$s /path/29999".formatted(map)))
          .doesNotContainPattern("(?s)found=yes.*found=no");
    }
    assertThat(commit.get()).isBlank();
    assertThat(mapOf(two)).hasSize(30_000).isEqualTo(mapOf(one));
    one.run("clear map " + map);
    eventually(() -> assertThat(count(Kind.HAPROXY_MAP)).isEqualTo(1));
  }

  @Test
  void overridesHoldWithoutADaemon() throws IOException {
    Balancer one = start(sections);
    one.run(
        "add map %1$s z 9; add map %1$s y%%,\\ 8 8; set map %1$s z 7; del map %1$s a; set map %1$s c 5; clear acl %2$s; add acl %2$s 192.0.2.7"
            .formatted(map, acl));
    List<String> expected = mapOf(one);
    one.stopDaemon();
    one.haproxy.reload();
    assertThat(mapOf(one)).isEqualTo(expected);
    assertThat(aclOf(one)).containsExactly("192.0.2.7");

    write("routes.map", FILE.replace("c 4", "c 6"));
    write("blocked.acl", "192.0.2.2\n");
    one.haproxy.reload();
    assertThat(mapOf(one)).containsExactly("b 2", "b 3", "c 6", "z 7", "y%, 8 8");
    assertThat(aclOf(one)).containsExactly("192.0.2.2", "192.0.2.7");
    one.startDaemon();
    eventually(() -> assertThat(count(Kind.HAPROXY_MAP)).isEqualTo(4));
    assertThat(mapOf(one)).containsExactly("b 2", "b 3", "c 6", "z 7", "y%, 8 8");
  }

  @Test
  void anOverrideDoesNotOutlastItsLineInTheFile() throws IOException {
    Balancer one = start(sections);
    one.run("add acl " + acl + " 192.0.2.7");
    write("blocked.acl", "192.0.2.1\r\n192.0.2.7\r\n");
    eventually(
        () ->
            assertThat(one.data.resolve("haproxy/haproxy-map.overrides"))
                .content()
                .contains("IN_FILE"));
    write("blocked.acl", "192.0.2.1\n");
    assertThat(aclOf(one)).contains("192.0.2.7");
    one.reload();
    assertThat(aclOf(one)).containsExactly("192.0.2.1");
    eventually(() -> assertThat(count(Kind.HAPROXY_MAP)).isZero());
  }

  @Test
  void aFileThatWasEditedAfterTheStartDoesNotHideWhatHaproxyLoaded() throws IOException {
    loadsStartScript = false;
    Balancer one = start(sections);
    write("routes.map", "other 0\n");
    one.run("set map %1$s a 7; del map %1$s c".formatted(map));
    one.stopDaemon();
    resetAll();
    one.startDaemon();
    assertThat(mapOf(one)).isEqualTo(FILE.lines().toList());
  }

  @Test
  void aContradictionIsReportedWithoutItsKey() throws IOException {
    Balancer one = start(sections);
    one.run("add acl " + acl + " 192.0.2.7");
    one.haproxy.command("del acl " + acl + " 192.0.2.7");
    eventually(
        () ->
            assertThat(one.warnings())
                .contains("overrides reset " + acl + " --key hidden-")
                .doesNotContain("192.0.2.7"));
    assertThat(aclOf(one)).containsExactly("192.0.2.1");
    one.run("add acl " + acl + " 192.0.2.7");
    eventually(() -> assertThat(one.warnings()).doesNotContain("contradict"));
  }

  /** Release 1.3.0 has written the process, and has left a change that awaited a quorum. */
  @Test
  void overridesOfRelease130StayInForce() throws IOException {
    Balancer one = start(sections);
    one.stopDaemon();
    one.haproxy.command("add map %1$s e 5; del map %1$s a".formatted(map));
    Scope scope = new Scope(Kind.HAPROXY_MAP, map.toString());
    Occurrence.Anchor b = new Occurrence.Anchor("b", 1, 2);
    Occurrence.Anchor c = new Occurrence.Anchor("c", 0, 1);
    commit(
        new Mutation.Put(
            released(scope, "e", List.of(Occurrence.appended("5", 1 << 20)), List.of())
                .toRecord()));
    commit(
        new Mutation.Put(
            released(scope, "d", List.of(new Occurrence("9", c, b, 3, 1 << 20)), List.of())
                .toRecord()));
    Proposal pending =
        new Proposal(Proposal.Type.CHANGE, "lb1", released(scope, "a", List.of(), List.of("1")));
    FieldWriter state = new FieldWriter().writeU8(1);
    state.writeAll(
        List.of(pending),
        each -> each.encode(state.writeUtf8(scope.name()).writeI64(each.override().changedMs())));
    state.writeI32(0).writeI32(Checksums.crc32c(state.toByteArray()));
    Path file = Files.createDirectories(one.data.resolve("haproxy")).resolve("haproxy-map.state");
    Files.write(file, state.toByteArray());

    one.startDaemon();
    eventually(() -> assertThat(file).doesNotExist());
    List<String> expected = List.of("b 2", "b 3", "d 9", "c 4", "e 5");
    assertThat(mapOf(one)).isEqualTo(expected);
    one.reload();
    assertThat(mapOf(one)).isEqualTo(expected);
  }

  private static OverrideRecord released(
      Scope scope, String key, List<Occurrence> values, List<String> configured) {
    return new OverrideRecord(
        scope, key, "lb1", 1000, values, configured, List.of(), List.of(), null);
  }

  /** HAProxy's issues 400 and 2756, and the Data Plane API's issue 335. */
  @Test
  void escapedCharactersMeanTheSameOnEveryBalancerAndAfterAReload() throws IOException {
    HaproxyProcess plain = startPlain(sections);
    Balancer one = start(sections);
    Balancer two = start(sections);
    for (String form :
        List.of(
            "add map %s ^a\\.b$ dropped",
            "add map %s ^a\\\\.b$ kept",
            "add map %s semicolon foo\\;bar",
            "add map %s blank two\\ words",
            "add map %s <<\n^c\\.d$ one; two\n",
            "del map %s ^a.b$")) {
      assertThat(one.send(form.formatted(map))).isEqualTo(plain.command(form.formatted(map)));
    }
    List<String> expected = entries(plain, "map", map);
    assertThat(mapOf(two)).isEqualTo(expected).contains("semicolon foo;bar");
    two.stopDaemon();
    two.haproxy.reload();
    assertThat(mapOf(two)).isEqualTo(expected);
  }

  /** HAProxy's issue 2658. */
  @Test
  void oneInteractiveConnectionFillsAVersionWithManyPayloads() throws IOException {
    Balancer one = start(sections);
    Balancer two = start(sections);
    String version = "@" + one.send("prepare map " + map).replaceAll("\\D", "");
    List<String> lines = IntStream.range(0, 1000).mapToObj(i -> "k" + i + " " + i).toList();
    StringBuilder script = new StringBuilder("prompt\n");
    for (int from = 0; from < lines.size(); from += 100) {
      script.append(
          "add map %s %s <<\n%s\n\n"
              .formatted(version, map, String.join("\n", lines.subList(from, from + 100))));
    }
    assertThat(one.exchange(script + "commit map " + version + " " + map + "\nquit\n"))
        .doesNotContain("ssyncd:");
    assertThat(mapOf(two)).isEqualTo(lines);
  }
}
