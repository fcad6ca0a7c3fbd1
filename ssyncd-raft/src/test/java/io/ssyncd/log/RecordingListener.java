package io.ssyncd.log;

import java.util.ArrayList;
import java.util.HashSet;
import java.util.List;
import java.util.Set;
import org.jspecify.annotations.Nullable;

/** A log listener that records each event and the thread that delivered it. */
public final class RecordingListener implements LogListener {
  private final List<String> events = new ArrayList<>();
  private final Set<String> threads = new HashSet<>();
  private @Nullable String halted;

  @Override
  public synchronized void roleChanged(Role role, long term) {
    recordEvent("role " + role + " " + term);
  }

  @Override
  public synchronized void leaderChanged(@Nullable String leader, long term) {
    recordEvent("leader " + leader + " " + term);
  }

  @Override
  public synchronized void halted(String reason) {
    recordEvent("halted");
    halted = reason;
  }

  private void recordEvent(String event) {
    events.add(event);
    threads.add(Thread.currentThread().getName());
  }

  public synchronized List<String> events() {
    return new ArrayList<>(events);
  }

  public synchronized int threadCount() {
    return threads.size();
  }

  public synchronized @Nullable String haltReason() {
    return halted;
  }
}
