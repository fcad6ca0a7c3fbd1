package io.ssyncd.sink.pound;

import static org.assertj.core.api.Assertions.assertThat;

import io.ssyncd.node.Readiness;
import io.ssyncd.node.Warning;
import io.ssyncd.pound.standin.PoundSimulator;
import io.ssyncd.session.Bytes;
import io.ssyncd.session.HttpSession;
import io.ssyncd.session.Mutation;
import io.ssyncd.table.TableView;
import java.lang.reflect.Proxy;
import java.nio.file.Files;
import java.nio.file.attribute.FileTime;
import java.util.List;
import java.util.Optional;
import java.util.concurrent.Semaphore;
import org.junit.jupiter.api.BeforeEach;
import org.junit.jupiter.api.Test;

/**
 * Tests a standby's readiness when replicated sessions do not match its Pound configuration, which
 * has two backends per service.
 */
class UnrestorablePoundSessionDetectorTest extends PoundFixture {
  private PoundSimulator pound;
  private PoundEndpoint endpoint;
  private UnrestorablePoundSessionDetector unmappable;
  private Optional<String> sameDigest;

  @BeforeEach
  void connect() throws Exception {
    // Disables the first backend of the second listener.
    String text = Files.readString(cfg);
    FileTime modified = Files.getLastModifiedTime(cfg);
    Files.writeString(cfg, text.replace("Address 10.2.1.1", "Address 10.2.1.1\nDisabled 1"));
    Files.setLastModifiedTime(cfg, modified);
    pound = startPound();
    endpoint = endpoint();
    awaitLive(endpoint);
    unmappable = new UnrestorablePoundSessionDetector(endpoint.link());
    sameDigest = endpoint.configurationDigest();
    unmappable.setLeaderPoundConfigDigest(sameDigest);
  }

  private Readiness checkReadiness() {
    unmappable.recountUnrestorableSessionsIfDue(table);
    return unmappable.readiness();
  }

  private void apply(Mutation mutation) {
    table.apply(mutation);
    unmappable.onMutationsApplied(List.of(mutation));
  }

  @Test
  void warnsAboutUnrestorableSessionUntilItIsDeleted() {
    assertThat(checkReadiness()).isEqualTo(Readiness.READY);
    HttpSession moved =
        new HttpSession(httpKey(0, 0, "secret"), 0, Bytes.utf8("10.9.9.9"), nowS.get() * 1000);
    apply(new Mutation.Put(moved));
    assertThat(checkReadiness().reason()).contains("address-changed").doesNotContain("secret");
    assertThat(unmappable.warning()).map(Warning::code).contains("sessions-refused");

    apply(new Mutation.Delete(moved.key()));
    assertThat(checkReadiness()).isEqualTo(Readiness.READY);
    assertThat(unmappable.warning()).isEmpty();
  }

  @Test
  void isNotReadyWhenSessionUsesBackendThatOnlyLeaderHas() {
    unmappable.setLeaderPoundConfigDigest(Optional.of("another"));
    table.put(session(0, 0, 2, "anna", 0));
    assertThat(checkReadiness().reason()).contains("unknown-backend");

    unmappable.setLeaderPoundConfigDigest(sameDigest);
    assertThat(checkReadiness()).as("removed on all members").isEqualTo(Readiness.READY);
    unmappable.setLeaderPoundConfigDigest(Optional.of("an unrelated later change"));
    assertThat(checkReadiness()).isEqualTo(Readiness.READY);
  }

  /**
   * The configuration digests match because the leader's file was edited too, but the leader's
   * Pound still runs the old configuration.
   */
  @Test
  void unknownBackendAffectsReadinessOnlyOnFollowers() {
    assertThat(checkReadiness()).isEqualTo(Readiness.READY);
    apply(new Mutation.Put(session(0, 0, 2, "anna", 0)));
    assertThat(checkReadiness().reason()).contains("unknown-backend");

    unmappable.setLeaderPoundConfigDigest(Optional.empty());
    assertThat(unmappable.readiness()).isEqualTo(Readiness.READY);
    assertThat(checkReadiness()).isEqualTo(Readiness.READY);
  }

  @Test
  void isNotReadyWhenSessionUsesLocallyDisabledBackend() {
    assertThat(checkReadiness()).isEqualTo(Readiness.READY);
    apply(new Mutation.Put(session(1, 0, 0, "anna", 0)));
    assertThat(checkReadiness().reason()).contains("disables their backend");
  }

  @Test
  void detectsPoundExitEvenIfScanOfReplicatedSessionsHangs() throws Exception {
    Semaphore scan = new Semaphore(0);
    closeAfterTest(() -> scan.release(Integer.MAX_VALUE));
    TableView slow =
        (TableView)
            Proxy.newProxyInstance(
                TableView.class.getClassLoader(),
                new Class<?>[] {TableView.class},
                (proxy, method, arguments) -> {
                  if (method.getName().equals("records")) {
                    scan.acquire();
                  }
                  return method.invoke(table, arguments);
                });
    awaitWithTimeout().until(() -> endpoint.readiness(slow).isPresent() && scan.hasQueuedThreads());
    pound.close();
    awaitWithTimeout()
        .until(
            () -> endpoint.readiness(slow).orElseThrow(),
            Readiness.unavailable("Pound is not reachable (pound-unreachable)")::equals);
  }
}
