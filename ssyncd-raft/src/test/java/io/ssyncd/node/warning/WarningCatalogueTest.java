package io.ssyncd.node.warning;

import static org.assertj.core.api.Assertions.assertThat;

import io.ssyncd.node.Warning;
import java.io.IOException;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.List;
import java.util.Map;
import org.junit.jupiter.api.Test;

class WarningCatalogueTest {
  private static final Path RELEASED_CODES =
      Path.of("src/test/resources/io/ssyncd/node/warning/codes-1.0.0.txt");

  @Test
  void warningsReferencePageMatchesCatalogue() throws IOException {
    assertThat(Files.readString(Path.of("../docs/reference/warnings.md")))
        .withFailMessage(
            "docs/reference/warnings.md is out of date. Run:%n%s", WarningsPage.COMMAND)
        .isEqualTo(WarningsPage.render());
  }

  @Test
  void containsEveryWarningCodeOfFirstRelease() throws IOException {
    assertThat(Files.readAllLines(RELEASED_CODES))
        .hasSize(107)
        .allSatisfy(code -> assertThat(WarningCatalogue.find(code)).as(code).isPresent());
  }

  @Test
  void warningsOfFirstReleaseStillCauseSameExitCodes() throws IOException {
    List<String> harmless =
        Files.readAllLines(RELEASED_CODES).stream()
            .filter(
                code -> !WarningCatalogue.severityOf(new Warning(code, "")).makesMemberUnhealthy())
            .toList();

    assertThat(harmless)
        .containsExactlyInAnyOrder(
            "two-nodes",
            "control-open",
            "files-aside",
            "data-aside",
            "others-can-change",
            "not-written",
            // The following warnings are only logged at startup, and never appear in the status.
            "plain-text",
            "files-plain-text",
            "no-key",
            "all-addresses",
            "nft-maps-twice",
            "old-backups");
  }

  @Test
  void everyWarningHasShortAdviceAndWellFormedManualText() {
    for (WarningType entry : WarningCatalogue.all()) {
      assertThat(entry.adviceForOperator(entry.createWarning("")))
          .as(entry.code())
          .isNotBlank()
          .hasSizeLessThan(76);
      assertThat(entry.definition().title()).as(entry.code()).isNotBlank().doesNotEndWith(".");
      assertThat(List.of(entry.definition().meaning(), entry.definition().remedy()))
          .as(entry.code())
          .allSatisfy(text -> assertThat(text).endsWith(".").doesNotContain("|", "\n"));
      assertThat(entry.definition().fields())
          .doesNotContain(WarningField.MEMBER, WarningField.SUBJECT);
    }
  }

  @Test
  void unknownWarningCodeHasDegradedSeverity() {
    Warning warning = new Warning("cart-store-down", "The store does not answer.");

    assertThat(WarningCatalogue.severityOf(warning)).isEqualTo(Severity.DEGRADED);
    assertThat(WarningCatalogue.adviceFor(warning)).contains("plug-in");
  }

  @Test
  void suggestedKillCommandUsesStructuredPidField() {
    WarningType deaf = PoundWarning.POUND_DEAF;
    WarningField.FieldValue pid = WarningField.PID.withValue(4711);

    assertThat(WarningCatalogue.adviceFor(deaf.createWarning("kill -9 1", pid)))
        .contains("kill -9 4711");
    assertThat(WarningCatalogue.adviceFor(deaf.createWarning("kill -9 1")))
        .doesNotContain("kill -9 1");
    assertThat(
            WarningCatalogue.adviceFor(
                deaf.createWarning("", pid, WarningField.MONITOR.withValue(false))))
        .startsWith("Restart")
        .doesNotContain("4711");
  }

  /**
   * The first member of a new cluster has an empty replica, so the operator must not be advised to
   * restore sessions from it.
   */
  @Test
  void noQuorumAdviceSuggestsRestoreOnlyIfLocalReplicaExists() {
    WarningType entry = ClusterWarning.NO_QUORUM;

    assertThat(
            entry.adviceForOperator(
                entry.createWarning("--last-known", WarningField.LAST_KNOWN.withValue(false))))
        .doesNotContain("--last-known");
    assertThat(
            entry.adviceForOperator(
                entry.createWarning("", WarningField.LAST_KNOWN.withValue(true))))
        .contains("ssyncdctl write all --last-known");
  }

  @Test
  void warningsAreEqualIfCodeAndTextMatch() {
    Warning plain = new Warning("lag", "lb2 is behind");
    Warning detailed =
        ClusterWarning.LAG.createWarning("lb2 is behind", WarningField.MEMBER.withValue("lb2"));

    assertThat(detailed).isEqualTo(plain).hasSameHashCodeAs(plain);
    assertThat(detailed).hasToString("Warning[code=lag, text=lb2 is behind]");
    assertThat(plain.fields()).isEmpty();
    assertThat(WarningField.MEMBER.addToWarningIfAbsent(detailed, "lb1").fields())
        .isEqualTo(Map.of("member", "lb2"));
  }
}
