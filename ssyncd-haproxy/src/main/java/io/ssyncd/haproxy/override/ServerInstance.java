package io.ssyncd.haproxy.override;

import io.ssyncd.log.io.FieldReader;
import io.ssyncd.log.io.FieldWriter;
import java.time.Duration;
import java.util.concurrent.TimeUnit;

/**
 * Tells one server from the others that had or have its name, on this balancer or another. HAProxy
 * gives servers no identity, so the address and the time of appearance must do.
 *
 * @param target see {@link ServerRow#target}
 * @param lastAbsentMs the last time at which the name is known to have meant something else, or 0
 * @param foundMs when ssyncd found this server under the name, or 0 if it knows of no other
 */
record ServerInstance(String target, long lastAbsentMs, long foundMs, Cause cause) {
  /** How the server came to have its name. The names are stored. */
  enum Cause {
    /**
     * A file has brought it. Earlier changes to its address apply, because other balancers may have
     * loaded that file first.
     */
    LOADED,
    /** The command "add server". */
    ADDED,
    /**
     * It has a new address from the admin socket, has returned to its file, or was changed only
     * here.
     */
    OTHER
  }

  /**
   * The time that a script may take from one balancer to the next when it replaces a server.
   * HAProxy deletes only a server in maintenance, so the next balancer must keep the override that
   * long.
   */
  static final Duration REPLACEMENT_GRACE = Duration.ofSeconds(60);

  /** Servers that appear on two balancers within this time come from the same step of a script. */
  static final long SAME_STEP_MS = 10_000;

  /** The time that a script may take from one server of a backend to the next. */
  static final long NEXT_SERVER_MS = TimeUnit.MINUTES.toMillis(10);

  /** Addresses that differ between the balancers for longer are not due to a deployment. */
  private static final long MAX_DEPLOYMENT_MS = TimeUnit.DAYS.toMillis(1);

  static ServerInstance original(String target) {
    return new ServerInstance(target, 0, 0, Cause.LOADED);
  }

  static ServerInstance decode(FieldReader from) {
    return new ServerInstance(
        from.readLatin1(), from.readI64(), from.readI64(), Cause.valueOf(from.readLatin1()));
  }

  void encode(FieldWriter to) {
    to.writeLatin1(target).writeI64(lastAbsentMs).writeI64(foundMs).writeLatin1(cause.name());
  }

  /**
   * Records this server in the fields that give a map entry's position. {@code previous} gets the
   * target, a number that tells this change from an equal one, and {@link #followsAddition}. {@code
   * line} gets the server's age in seconds, rounded up, or 0 if that is unknown.
   *
   * @param withTarget false if the override must apply at any address
   */
  Occurrence stamp(Occurrence setting, boolean withTarget, ServerSetting.Read read) {
    long nowMs = read.nowMs();
    return new Occurrence(
        setting.value(),
        setting.anchor(),
        new Occurrence.Anchor(
            withTarget ? target : "", (int) nowMs, read.followsAddition() ? 1 : 0),
        foundMs == 0 ? 0 : 1 + (int) (Math.max(0, nowMs - foundMs) / 1000),
        setting.rank());
  }

  static String targetOf(OverrideRecord override) {
    return override.occurrences().get(0).previous().key();
  }

  /** Returns whether the change's balancer had just added another server to the backend. */
  static boolean followsAddition(OverrideRecord override) {
    return override.occurrences().get(0).previous().count() == 1;
  }

  /** Returns the {@link #foundMs} of the server that the operator changed. */
  private static long foundMsOf(OverrideRecord override) {
    int ageSeconds = override.occurrences().get(0).line();
    return ageSeconds == 0 ? 0 : override.changedMs() - 1000L * ageSeconds;
  }

  boolean hasSameAddressAs(OverrideRecord override) {
    return !target.isEmpty() && targetOf(override).equals(target);
  }

  boolean hasOtherAddressThan(OverrideRecord override) {
    return !targetOf(override).isEmpty() && !hasSameAddressAs(override);
  }

  /** Returns whether both servers had kept their addresses for a long time before the change. */
  boolean differsPermanentlyFrom(OverrideRecord override) {
    return cause == Cause.LOADED
        && !override.isReplacedAtOrigin()
        && Math.max(foundMs, foundMsOf(override)) < override.changedMs() - MAX_DEPLOYMENT_MS;
  }

  /**
   * Returns whether the change concerns an earlier server with this name. A change between {@link
   * #lastAbsentMs} and {@link #foundMs} does, unless its own server appeared at about the same
   * time.
   */
  boolean isNewerThan(OverrideRecord override) {
    return !(cause == Cause.LOADED && hasSameAddressAs(override))
        && (override.changedMs() <= lastAbsentMs
            || (override.changedMs() <= foundMs
                && foundMsOf(override) <= Math.max(0, lastAbsentMs - SAME_STEP_MS)));
  }

  /**
   * Returns whether a script may have replaced this server just before it turned to the changed
   * one.
   */
  boolean wasAddedJustBefore(OverrideRecord override) {
    long graceMs = REPLACEMENT_GRACE.toMillis();
    return cause == Cause.ADDED
        && override.changedMs() - foundMs < graceMs
        && foundMs - foundMsOf(override) > graceMs;
  }

  ServerInstance afterClockStep(long stepMs) {
    return foundMs == 0
        ? this
        : new ServerInstance(target, lastAbsentMs + stepMs, foundMs + stepMs, cause);
  }
}
