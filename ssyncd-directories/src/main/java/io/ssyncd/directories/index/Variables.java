package io.ssyncd.directories.index;

import io.ssyncd.directories.index.DirectoryIndex.Variable;
import java.util.EnumMap;
import java.util.EnumSet;
import java.util.Map;
import java.util.Set;

/** Caches the variables of an index, because several of them change with every row. */
final class Variables {
  private final Database db;
  private final Map<Variable, Long> values = new EnumMap<>(Variable.class);
  private final Set<Variable> unsaved = EnumSet.noneOf(Variable.class);

  Variables(Database db) {
    this.db = db;
    for (Variable each : Variable.values()) {
      values.put(each, db.number("SELECT value FROM variable WHERE name = ?", each.name()));
    }
  }

  long get(Variable variable) {
    return values.getOrDefault(variable, 0L);
  }

  void set(Variable variable, long value) {
    if (value != get(variable)) {
      values.put(variable, value);
      unsaved.add(variable);
    }
  }

  /** Returns the new value. */
  long add(Variable variable, long amount) {
    set(variable, get(variable) + amount);
    return get(variable);
  }

  boolean hasChanges() {
    return !unsaved.isEmpty();
  }

  void save() {
    unsaved.forEach(
        each -> db.update("INSERT OR REPLACE INTO variable VALUES(?, ?)", each.name(), get(each)));
    unsaved.clear();
  }
}
