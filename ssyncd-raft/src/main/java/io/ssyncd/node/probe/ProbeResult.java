package io.ssyncd.node.probe;

import java.time.Duration;
import java.time.Instant;
import org.jspecify.annotations.Nullable;

/**
 * The result of running one probe once.
 *
 * @param probe the probe's name
 * @param cause a clause for operators, such as "10.0.0.2:80 responded with status 503"; empty if
 *     the probe passed
 * @param duration the time until the response or the failure, measured by the prober
 * @param certificate the server's certificate, if a TLS handshake completed
 * @param ownRedirectPort the port to which the proxy itself redirected a passing probe, or 0
 */
public record ProbeResult(
    String probe,
    Outcome outcome,
    String cause,
    Duration duration,
    @Nullable Certificate certificate,
    int ownRedirectPort) {

  /** The ordinals are sent to other members, so add new constants at the end. */
  public enum Outcome {
    PASSED,
    FAILED,
    /** The probe could not be run, which says nothing about its target. */
    NOT_RUN
  }

  /**
   * Identifies a server's certificate.
   *
   * @param fingerprint the SHA-256 digest in hexadecimal
   */
  public record Certificate(String fingerprint, Instant notBefore, Instant notAfter) {}

  public static ProbeResult notRun(String probe, String cause) {
    return new ProbeResult(probe, Outcome.NOT_RUN, cause, Duration.ZERO, null, 0);
  }

  public boolean passed() {
    return outcome == Outcome.PASSED;
  }

  /** Returns whether a static floating IP still leads to a balancer that is not the MASTER. */
  public boolean isMisrouted() {
    return cause.startsWith(FloatingIpProbe.MISROUTED);
  }

  public boolean failed() {
    return outcome == Outcome.FAILED;
  }
}
