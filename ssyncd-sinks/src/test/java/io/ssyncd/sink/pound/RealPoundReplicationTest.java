package io.ssyncd.sink.pound;

import io.ssyncd.pound.standin.Farm;
import io.ssyncd.source.pound.PoundctlTool;
import io.ssyncd.testkit.PoundProcess;
import io.ssyncd.testkit.RealPound;
import java.io.IOException;
import java.nio.file.Path;
import java.util.Optional;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.condition.EnabledIf;

/**
 * Runs the shared Pound tests against the real Pound binary named by the environment variable
 * {@code SSYNCD_POUND}.
 */
@Tag("pound")
@EnabledIf(value = "available", disabledReason = "needs a real Pound")
class RealPoundReplicationTest extends PoundContract {
  static boolean available() {
    return RealPound.unavailableReason().isEmpty();
  }

  @Override
  PoundProcess start(Path where, Farm farm) throws IOException {
    return PoundProcess.startReal(where, farm);
  }

  /**
   * Returns the poundctl named by the environment variable {@code SSYNCD_POUNDCTL}, using the
   * control socket that {@link RealPound} configures.
   */
  @Override
  Optional<PoundctlTool> poundctlFor(PoundProcess of) {
    return Optional.ofNullable(System.getenv("SSYNCD_POUNDCTL"))
        .filter(program -> !program.isBlank())
        .map(
            program ->
                new PoundctlTool(
                    Path.of(program),
                    of.sessionSocket().resolveSibling("pound.ctl"),
                    PoundctlTool.DEFAULT_TIMEOUT));
  }
}
