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

  /** Deletes a record. Has no effect if the record does not exist. */
  record Delete(SessionKey key) implements Mutation {
    @Override
    public Scope scope() {
      return key.scope();
    }
  }

  /** Deletes all records of one farm, table or map. */
  record ClearScope(Scope scope) implements Mutation {}
}
