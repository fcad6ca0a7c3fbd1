package io.ssyncd.cli.response;

import io.ssyncd.cli.response.ResponseJson.Inline;
import io.ssyncd.cli.response.ResponseJson.OmitIfDefault;
import java.time.Duration;
import java.util.Optional;

/**
 * The responses to the commands that may transfer leadership. These fields have the same meaning in
 * each:
 *
 * <ul>
 *   <li>{@code forced} is why the daemon would have refused the command without {@code --force}.
 *   <li>{@code unchecked} is the notice that the successor took the VIP, but that no probe counted.
 * </ul>
 */
public final class HandoverResponses {
  private HandoverResponses() {}

  /**
   * @param pid the ID of the exiting daemon's process
   * @param delaySeconds the extra time that the client should allow for the shutdown
   */
  public record QuitResponse(long pid, @OmitIfDefault long delaySeconds) {

    public static QuitResponse ofThisProcess(Duration extraShutdownTime) {
      return new QuitResponse(ProcessHandle.current().pid(), extraShutdownTime.toSeconds());
    }
  }

  public record DrainResponse(
      @Inline QuitResponse quit,
      int version,
      Optional<String> successor,
      Optional<String> forced,
      boolean verified,
      Optional<String> unchecked) {}

  public record SwitchResponse(
      @OmitIfDefault Optional<String> forced,
      @OmitIfDefault boolean verified,
      @OmitIfDefault Optional<String> unchecked) {}

  public record MaintenanceResponse(
      int version,
      boolean outOfService,
      Optional<String> successor,
      Optional<String> forced,
      boolean activeActive,
      boolean verified,
      Optional<String> unchecked) {}
}
