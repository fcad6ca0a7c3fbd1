package io.ssyncd.node.warning;

import io.ssyncd.node.Warning;
import java.util.HashMap;
import java.util.Map;
import org.jspecify.annotations.Nullable;

/**
 * The structured fields of warnings. Their keys must not change, because users' scripts depend on
 * them.
 */
public enum WarningField {
  MEMBER(
      "member",
      "The member that the warning is about. If the warning is about the whole cluster, this field"
          + " names the member that reports it."),
  SUBJECT(
      "subject",
      "The component that the warning is about: `http FARM` (a Pound farm), `recent` (the xt_recent"
          + " tables), `nft` (the nftables maps), `files SET`, `directory NAME`, `dataset SET`,"
          + " `vip`, `maintenance`, `cluster`, `config FILE:LINE KEY`, or the name of a"
          + " plug-in's record kind."),
  STATE("state", "`catching-up` or `not-ready`."),
  IMPACT(
      "impact",
      "What a failover to this member would cause: `delay` (the takeover waits for a backlog),"
          + " `state-lost` (some clients get another backend or old data), `not-replicated` (new"
          + " sessions are not replicated) or `outage` (clients are not served)."),
  CAUSE(
      "cause",
      "The code of the warning on the member that has the fault. Absent if the message only counts"
          + " further faults."),
  PID("pid", "The ID of the process that holds Pound's session socket."),
  MONITOR(
      "monitor",
      "`true` if Pound has a monitor (parent) process that restarts its worker process, `false` if"
          + " Pound has no monitor process. Absent if unknown."),
  LAST_KNOWN(
      "lastKnown",
      "`true` if this member has a local copy of the replicated sessions, which `ssyncdctl write"
          + " all --last-known` can write to the proxy and the kernel without a quorum.");

  public record FieldValue(WarningField field, String value) {}

  private final String key;
  private final String meaning;

  WarningField(String key, String meaning) {
    this.key = key;
    this.meaning = meaning;
  }

  /** Returns the field's name in {@link Warning#fields} and in JSON. */
  public String key() {
    return key;
  }

  String description() {
    return meaning;
  }

  /** Pairs this field with a value, for {@link WarningType#createWarning}. */
  public FieldValue withValue(Object value) {
    return new FieldValue(this, value.toString());
  }

  /** Returns this field's value in a warning, or null if it is absent. */
  public @Nullable String valueIn(Warning warning) {
    return warning.fields().get(key);
  }

  /**
   * Returns a copy of the warning with this field set, or the same warning if the field already has
   * a value.
   */
  public Warning addToWarningIfAbsent(Warning warning, Object value) {
    if (warning.fields().containsKey(key)) {
      return warning;
    }
    Map<String, String> fields = new HashMap<>(warning.fields());
    fields.put(key, value.toString());
    return new Warning(warning.code(), warning.text(), fields);
  }
}
