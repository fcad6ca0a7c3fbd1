package io.ssyncd.session;

/**
 * One immutable change to the replicated records: an insert or update, a deletion, or a clear. Raft
 * log entries carry mutations in batches.
 */
public sealed interface Mutation {
  /** Returns the farm, table or map that this mutation changes. */
  Scope scope();

  /** Inserts a record, or replaces the record with the same key. */
  record Put(SessionRecord session) implements Mutation {
    @Override
    public Scope scope() {
      return session.key().scope();
    }
  }

  /**
   * Deletes a record. Has no effect if the record does not exist.
   *
   * @param evicted whether the record only makes room in a full table. The proxies then keep their
   *     copies, whereas they erase those of any other deleted record.
   */
  record Delete(SessionKey key, boolean evicted) implements Mutation {
    /** Deletes the record from the replicated state and from the proxies. */
    public Delete(SessionKey key) {
      this(key, /* evicted= */ false);
    }

    @Override
    public Scope scope() {
      return key.scope();
    }
  }

  /** Deletes all records of one farm, table or map. */
  record ClearScope(Scope scope) implements Mutation {}
}
