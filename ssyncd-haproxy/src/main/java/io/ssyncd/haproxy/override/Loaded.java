package io.ssyncd.haproxy.override;

import java.util.List;

/**
 * What this balancer's files give for one key.
 *
 * @param base the values to which the end of an override returns
 * @param configured the same in the form of {@link OverrideRecord#configured}
 * @param target tells a server from others of its name, and is otherwise {@link #ANY_TARGET}
 * @param subject what the start script changes, such as the name of a server
 * @param guard what else the start script needs to know about the subject
 * @param hasValue whether HAProxy is known to have the override's values already
 */
record Loaded(
    List<String> base,
    List<String> configured,
    String target,
    String subject,
    String guard,
    boolean hasValue) {
  static final String ANY_TARGET = "*";

  static Loaded of(List<String> base, String subject, String guard) {
    return new Loaded(base, base, ANY_TARGET, subject, guard, false);
  }

  Loaded withValue(boolean present) {
    return new Loaded(base, configured, target, subject, guard, present);
  }

  long baseHash() {
    return OverrideRecord.hash(configured);
  }
}
