package io.ssyncd.bench;

import java.io.IOException;
import java.util.List;

/** Three running members of ssyncd, or of a product that ssyncd is compared with. */
interface MeasuredCluster extends AutoCloseable {
  /** Returns the pids of the members. The first is the leader, which receives the load. */
  List<Long> memberPids() throws IOException;

  /** Returns the pids of the members' real HAProxys in the same order, if they have any. */
  default List<Long> haproxyPids() throws IOException {
    return List.of();
  }

  /** Returns the pids of the processes that simulate the members' proxies. */
  default List<Long> simulatorPids() {
    return List.of();
  }

  /** Creates new records as fast as possible, and returns when they are replicated. */
  void createRecords(SessionKeyGenerator keys, int count) throws IOException, InterruptedException;

  /** Creates evenly spaced new records, and returns when the last one has been submitted. */
  void createRecordsAtRate(SessionKeyGenerator keys, int perSecond, int seconds)
      throws IOException, InterruptedException;

  /** Waits until every member has all records. Throws on a timeout, or if the leader changed. */
  void verify() throws IOException, InterruptedException;

  @Override
  void close();
}
