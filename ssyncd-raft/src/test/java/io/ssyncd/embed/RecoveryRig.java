package io.ssyncd.embed;

import io.ssyncd.log.LogRefusedException;
import io.ssyncd.log.LoopbackNetwork;
import io.ssyncd.log.atomix.AtomixLog;
import io.ssyncd.log.atomix.base.AtomixTuning;
import io.ssyncd.node.Warning;
import java.io.IOException;
import java.nio.file.Files;
import java.nio.file.Path;
import java.time.Duration;
import java.util.List;
import java.util.Map;
import java.util.Optional;
import java.util.SortedMap;
import java.util.TreeMap;
import java.util.concurrent.Callable;
import java.util.function.Consumer;
import org.awaitility.Awaitility;

/** Members whose directories and addresses a test changes as an operator would. */
final class RecoveryRig implements AutoCloseable {
  static final Duration TIMEOUT = Duration.ofSeconds(60);

  final SortedMap<String, ClusterMember> running = new TreeMap<>();
  private final SortedMap<String, String> addresses = new TreeMap<>();
  private final LoopbackNetwork network = LoopbackNetwork.findUnused();
  private final Path root;
  private int addressCount;
  private int movedCount;

  RecoveryRig(Path root, int size) {
    this.root = root;
    for (int i = 1; i <= size; i++) {
      giveNewAddress("n" + i);
    }
  }

  static ReplicatedMap<String, String> map(ClusterMember member) {
    return member.map("flags", Codec.UTF8, Codec.UTF8);
  }

  static Map<String, String> contents(ClusterMember member) {
    Map<String, String> contents = new TreeMap<>();
    map(member).forEach(entry -> contents.put(entry.getKey(), entry.getValue()));
    return contents;
  }

  static void await(Callable<Boolean> condition) {
    Awaitility.await().atMost(TIMEOUT).until(condition);
  }

  List<String> names() {
    return List.copyOf(addresses.keySet());
  }

  ClusterMember member(String name) {
    return running.get(name);
  }

  Path directory(String name) {
    return root.resolve(name);
  }

  /** Changes the configuration with which members start from now on. */
  void giveNewAddress(String name) {
    int number = addressCount++;
    addresses.put(
        name, network.address(1 + number % 250) + ":" + (LoopbackNetwork.PORT + number / 250));
  }

  List<String> configuration() {
    return addresses.entrySet().stream().map(Object::toString).toList();
  }

  String address(String name) {
    return addresses.get(name);
  }

  void start(String... names) throws LogRefusedException {
    for (String name : names) {
      start(name, builder -> {});
    }
  }

  ClusterMember start(String name, Consumer<ClusterMember.Builder> settings)
      throws LogRefusedException {
    ClusterMember.Builder builder =
        ClusterMember.builder("flags", name)
            .members(configuration().toArray(String[]::new))
            .directory(directory(name))
            .plainText();
    settings.accept(builder);
    AtomixTuning usual = AtomixTuning.defaults();
    AtomixTuning smallFiles =
        new AtomixTuning(
            AtomixTuning.MIN_SEGMENT_BYTES,
            usual.compactBytes(),
            usual.proposalTimeout(),
            usual.sessionTimeout(),
            usual.startTimeout(),
            usual.probeInterval(),
            usual.minFreeBytes());
    running.put(name, builder.start(config -> new AtomixLog(config, smallFiles)));
    return member(name);
  }

  void restore(Path backup, String... names) throws LogRefusedException {
    for (String name : names) {
      start(name, builder -> builder.restoreFrom(backup));
    }
  }

  void awaitLeader(String... names) throws InterruptedException {
    for (String name : names) {
      member(name).awaitLeader(TIMEOUT);
    }
  }

  void crash(String... names) {
    for (String name : names) {
      Optional.ofNullable(running.remove(name)).ifPresent(ClusterMember::crash);
    }
  }

  void moveAside(String... names) throws IOException {
    crash(names);
    for (String name : names) {
      if (Files.exists(directory(name))) {
        Files.move(directory(name), root.resolve(name + ".old" + ++movedCount));
      }
    }
  }

  Optional<String> warning(String name, String code) {
    return member(name).node().status().warnings().stream()
        .filter(warning -> warning.code().equals(code))
        .map(Warning::text)
        .findFirst();
  }

  String awaitWarning(String name, String code) {
    return Awaitility.await()
        .atMost(TIMEOUT)
        .until(() -> warning(name, code), Optional::isPresent)
        .orElseThrow();
  }

  @Override
  public void close() {
    crash(names().toArray(String[]::new));
  }
}
