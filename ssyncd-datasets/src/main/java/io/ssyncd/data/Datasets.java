package io.ssyncd.data;

import io.ssyncd.node.Warning;
import java.io.IOException;
import java.util.List;

/**
 * The datasets of a node, for its operators. Thread-safe. Commands wait for their end. They throw a
 * {@link DataException} of {@link DataException.Reason#REFUSED} for what is wrong to ask, such as
 * an unknown set; any other failure may pass.
 */
public interface Datasets extends AutoCloseable {
  /** Of all sets, by name. Never blocks. */
  List<DatasetStatus> status();

  /** What an operator should look at. Never blocks. */
  List<Warning> warnings();

  /**
   * Makes what this member, the leader, has at the set's place its first generation.
   *
   * @param force also if it was started before: the others then set their copies aside
   */
  Generation start(String set, boolean force) throws IOException;

  /** Has a generation taken now if the set has changed, from any balancer; returns the newest. */
  Generation snapshot(String set) throws IOException;

  /** Brings this member's copy to the newest generation now, and returns that. */
  Generation pull(String set) throws IOException;

  /**
   * Destroys something of {@link DatasetStatus#aside}.
   *
   * @return the datasets or paths that went, or would
   */
  List<String> drop(String name, boolean dryRun) throws IOException;

  /**
   * After the node's end. Waits, a minute at most, until the next leader has what was live here.
   */
  @Override
  void close();
}
