package io.ssyncd.embed;

import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.catchThrowable;

import ch.qos.logback.classic.Level;
import ch.qos.logback.classic.Logger;
import ch.qos.logback.classic.spi.ILoggingEvent;
import ch.qos.logback.core.AppenderBase;
import io.ssyncd.log.LogConfig;
import io.ssyncd.log.LogRefusedException;
import io.ssyncd.log.LoopbackNetwork;
import io.ssyncd.log.atomix.AtomixLog;
import io.ssyncd.log.atomix.base.AtomixTuning;
import io.ssyncd.log.tls.Authority;
import java.nio.file.Files;
import java.nio.file.Path;
import java.time.Duration;
import java.util.List;
import java.util.Set;
import java.util.concurrent.ConcurrentHashMap;
import java.util.concurrent.CopyOnWriteArrayList;
import java.util.regex.Pattern;
import org.assertj.core.api.ThrowableAssert.ThrowingCallable;
import org.awaitility.Awaitility;
import org.junit.jupiter.api.AfterEach;
import org.junit.jupiter.api.BeforeEach;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.io.TempDir;
import org.slf4j.LoggerFactory;

/**
 * Takes embedded members through typical mishaps. Their log, warnings and exceptions must name Java
 * methods, and nothing that only the daemon has.
 */
@Tag("library")
class LibraryMessagesTest {
  private static final Pattern DAEMON_TERMS =
      Pattern.compile(
          "(?i)ssyncdctl|ssyncd\\.conf|ssyncd tls|configuration file|\\bcluster\\.[a-z]| --[a-z]"
              + "|\\b(daemon|proxy|proxies|kernel|balancer|pound|promotion|witness|farms?|vip"
              + "|keepalived|sessions)\\b");

  private final Set<String> texts = ConcurrentHashMap.newKeySet();
  private final List<String> atomixWarnings = new CopyOnWriteArrayList<>();
  private final List<String> failedVoteRequests = new CopyOnWriteArrayList<>();
  private final List<ClusterMember> started = new CopyOnWriteArrayList<>();
  private final LoopbackNetwork network = LoopbackNetwork.findUnused();
  private final Logger root = (Logger) LoggerFactory.getLogger(Logger.ROOT_LOGGER_NAME);
  private final Logger protocol = (Logger) LoggerFactory.getLogger("io.ssyncd.log.atomix.guard");

  private final AppenderBase<ILoggingEvent> appender =
      new AppenderBase<>() {
        @Override
        protected void append(ILoggingEvent event) {
          String text = event.getFormattedMessage();
          if (event.getLoggerName().startsWith("io.atomix")) {
            atomixWarnings.add(text);
          } else if (event.getLevel().isGreaterOrEqual(Level.INFO)) {
            texts.add(text);
          } else if (text.startsWith("The request for the vote")) {
            failedVoteRequests.add(text);
          }
        }
      };

  @TempDir Path directory;

  @BeforeEach
  void captureLog() {
    appender.start();
    root.addAppender(appender);
    protocol.setLevel(Level.DEBUG);
  }

  @AfterEach
  void checkAllTexts() {
    started.forEach(ClusterMember::close);
    protocol.setLevel(null);
    root.detachAppender(appender);
    assertThat(texts).isNotEmpty().filteredOn(DAEMON_TERMS.asPredicate()).isEmpty();
  }

  private String address(int number) {
    return "n" + number + "=" + network.address(number) + ":" + LoopbackNetwork.PORT;
  }

  private ClusterMember.Builder builder(String name, String... members) {
    return ClusterMember.builder("flags", name)
        .members(members)
        .directory(directory.resolve(name))
        .requestTimeout(Duration.ofMillis(200))
        .plainText();
  }

  private ClusterMember start(ClusterMember.Builder builder) throws LogRefusedException {
    ClusterMember member = builder.start();
    started.add(member);
    return member;
  }

  private void awaitWarning(ClusterMember member, String part) {
    Awaitility.await()
        .atMost(Duration.ofSeconds(60))
        .untilAsserted(
            () -> {
              List<String> now =
                  member.node().status().warnings().stream().map(each -> each.text()).toList();
              texts.addAll(now);
              assertThat(now).anyMatch(text -> text.contains(part));
            });
  }

  private void assertFails(ThrowingCallable call, String part) {
    Throwable failure = catchThrowable(call);
    assertThat(failure).hasMessageContaining(part);
    for (Throwable cause = failure; cause != null; cause = cause.getCause()) {
      texts.add(String.valueOf(cause.getMessage()));
    }
  }

  @Test
  void membershipMishapsNameJavaCalls() throws Exception {
    try (TestCluster cluster = TestCluster.start()) {
      ClusterMember leader = cluster.awaitLeader();
      List<ClusterMember> followers = cluster.members().stream().filter(m -> m != leader).toList();
      ClusterMember removed = followers.get(0);
      ClusterMember other = followers.get(1);

      other.node().takeOutOfService(true);
      awaitWarning(leader, "maintenance mode");
      assertFails(() -> leader.node().transfer(other.name()).join(), "takeOutOfService(false)");
      other.node().takeOutOfService(false);

      cluster.stop(other.name());
      awaitWarning(leader, "is unreachable");
      assertFails(() -> leader.node().removeMember(removed.name(), false).join(), "force = true");
      cluster.restart(other.name());
      cluster.awaitLeader().node().removeMember(removed.name(), true).join();

      awaitWarning(removed, "call node().addMember(\"" + removed.name() + "\", new MemberAddress(");
      ClusterMember remaining = cluster.member(other.name());
      awaitWarning(remaining, "The list in members(...) does not match");
      awaitWarning(remaining, "Add a third member");
    }
  }

  @Test
  void memberWithoutQuorumExplainsItAndAtomixStaysQuiet() throws Exception {
    ClusterMember n1 = start(builder("n1", address(1), address(2)));
    ClusterMember n2 = start(builder("n2", address(1), address(2)));
    n1.awaitLeader(Duration.ofSeconds(60));
    ClusterMember stranger = start(builder("n3", address(1), address(3)));
    awaitWarning(stranger, "allow(...)");
    n1.close();
    n2.close();
    atomixWarnings.clear();
    failedVoteRequests.clear();

    ClusterMember alone = start(builder("n1", address(1), address(2)));
    assertFails(() -> alone.map("m", Codec.UTF8, Codec.UTF8).put("k", "v").join(), "no quorum");
    assertFails(() -> alone.awaitLeader(Duration.ZERO), "no quorum");
    awaitWarning(alone, "has not reached a leader");
    Awaitility.await().atMost(Duration.ofSeconds(60)).until(() -> failedVoteRequests.size() > 2);
    assertThat(atomixWarnings).isEmpty();
  }

  @Test
  void tlsMishapsNameBuilderMethods() throws Exception {
    Path certificates = directory.resolve("tls");
    assertFails(builder("n1", address(1)).tls(certificates)::start, "tls(...)");

    Path foreign = directory.resolve("foreign");
    Authority.create(foreign, "other").issue("n1", 365, foreign);
    assertFails(builder("n1", address(1)).tls(foreign)::start, "builder(...)");

    Authority.create(certificates, "flags").issue("n1", 1, certificates);
    ClusterMember n1 = start(builder("n1", address(1), address(2)).tls(certificates));
    ClusterMember n2 = start(builder("n2", address(1), address(2)));
    awaitWarning(n1, "expires at");
    awaitWarning(n2, "call tls(...) on all members");
    Files.writeString(certificates.resolve("n1.crt"), "damaged");
    awaitWarning(n1, "tls(...) directory");
  }

  @Test
  void startupMishapsNameNoSettingsOfTheDaemon() throws Exception {
    ClusterMember member = start(builder("n1", address(1)));
    member.awaitLeader(Duration.ofSeconds(60));
    assertFails(builder("n1", address(1))::start, "in use by another member");
    assertFails(builder("n1", address(1)).directory(directory.resolve("b"))::start, "listen(...)");
    member.close();

    assertFails(() -> builder("n1", address(1)).start(this::logOnFullDisk), "Free some disk space");
    Files.delete(directory.resolve("n1/log/acknowledged"));
    assertFails(builder("n1", address(1))::start, "To rejoin with an empty log");
  }

  private AtomixLog logOnFullDisk(LogConfig config) {
    AtomixTuning usual = AtomixTuning.defaults();
    return new AtomixLog(
        config,
        new AtomixTuning(
            usual.segmentBytes(),
            usual.compactBytes(),
            usual.proposalTimeout(),
            usual.sessionTimeout(),
            usual.startTimeout(),
            usual.probeInterval(),
            Long.MAX_VALUE / 4));
  }
}
