package io.ssyncd.testkit;

import java.io.IOException;
import java.nio.file.Path;
import org.junit.jupiter.api.Nested;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.condition.EnabledIf;

/** Runs the conformance tests against the real Pound binary named by {@code SSYNCD_POUND}. */
@Tag("pound")
@EnabledIf(value = "available", disabledReason = "needs a real Pound")
class RealPoundTest {

  static boolean available() {
    return RealPound.unavailableReason().isEmpty();
  }

  @Nested
  class Announcements extends SessionEventsContract {
    @Override
    PoundProcess start(Path directory) throws IOException {
      return PoundProcess.startReal(directory, Fixture.farm());
    }
  }

  @Nested
  class Writes extends WritesContract {
    @Override
    PoundProcess start(Path directory) throws IOException {
      return PoundProcess.startReal(directory, Fixture.farm());
    }
  }

  @Nested
  class Deaths extends CrashesContract {
    @Override
    PoundProcess start(Path directory) throws IOException {
      return PoundProcess.startReal(directory, Fixture.farm());
    }
  }

  @Nested
  class Connections extends ConnectionsContract {
    @Override
    PoundProcess start(Path directory) throws IOException {
      return PoundProcess.startReal(directory, Fixture.farm());
    }
  }

  @Nested
  class Expiry extends ExpiryContract {
    @Override
    PoundProcess start(Path directory) throws IOException {
      return PoundProcess.startReal(directory, Fixture.farmWithShortTtl());
    }

    @Override
    void sweep() throws IOException {
      // The real Pound removes expired sessions automatically every 60 seconds.
    }
  }
}
