package io.ssyncd.directories.index;

import io.ssyncd.directories.index.DirectoryIndex.Variable;

/**
 * Converts an index that release 1.2.0 or 1.3.0 has used last. The changes belong to the index's
 * first transaction, so a crash leaves the index either converted or untouched.
 *
 * <p>The rows need no conversion. Those of 1.2.0 have the default extension, and an index that
 * 1.2.0 created keeps the join ID 0. Release 1.3.0 can open the result after a downgrade.
 */
final class IndexConversion {
  private IndexConversion() {}

  /** Changes nothing in an index that is converted already. */
  static void apply(Database db, Variables variables) {
    // Every release adds a row to gap at each start, but 1.2.0 does not count it in STARTS.
    if (variables.get(Variable.STARTS) != db.number("SELECT count(*) FROM gap")) {
      resetWhatWasNotMaintained(variables);
    }
    if (db.number("SELECT 1 FROM sqlite_schema WHERE name = 'extended_intent'") != 0) {
      mergeExtendedIntents(db);
    }
    // Without these, release 1.3.0 would merge by the rules of 1.2.0, and withhold ACLs.
    variables.set(Variable.UPGRADED, 1);
    variables.set(Variable.ACLS, 1);
  }

  /** The values are absent, or outdated if the member ran 1.3.0 before it ran 1.2.0. */
  private static void resetWhatWasNotMaintained(Variables variables) {
    variables.set(Variable.EXEMPTIONS, 0);
    variables.set(Variable.EXEMPT_FILES, 0);
    variables.set(Variable.MARKER_CREATED, 0);
    variables.set(Variable.CAUGHT_UP, variables.get(Variable.CHANGED));
    variables.set(Variable.STOP_UNKNOWN, 1);
  }

  /**
   * Release 1.3.0 stored each batch of intents without the extensions of its versions, and the
   * whole batch in a second table. A batch starts with the random ID of its first intent.
   */
  private static void mergeExtendedIntents(Database db) {
    db.update(
        """
        UPDATE intent SET batch = whole.batch FROM extended_intent whole
        WHERE substr(whole.batch, 1, 8) = substr(intent.batch, 1, 8)\
        """);
    db.update("DROP TABLE extended_intent");
  }
}
