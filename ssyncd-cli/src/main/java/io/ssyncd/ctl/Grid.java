package io.ssyncd.ctl;

import io.ssyncd.cli.Foreign;
import java.util.List;

/**
 * A text table with a heading row and fixed-width columns. The total width, including separators,
 * is at most 80 characters.
 */
final class Grid {
  /**
   * A column.
   *
   * @param head its heading
   * @param width in columns of the terminal
   */
  record Column(String head, int width, Alignment alignment) {}

  enum Alignment {
    LEFT,
    RIGHT
  }

  private final List<Column> columns;
  private final StringBuilder out = new StringBuilder();

  private Grid(List<Column> columns) {
    this.columns = columns;
    row(columns.stream().map(Column::head).toArray());
  }

  static Grid of(Column... columns) {
    int width = columns.length - 1;
    for (Column column : columns) {
      width += column.width();
    }
    if (width > Columns.WIDTH) {
      throw new IllegalArgumentException(width + " columns exceed the limit of " + Columns.WIDTH);
    }
    return new Grid(List.of(columns));
  }

  static Column left(String head, int width) {
    return new Column(head, width, Alignment.LEFT);
  }

  static Column right(String head, int width) {
    return new Column(head, width, Alignment.RIGHT);
  }

  /**
   * Adds a row. A cell that is too wide for its column is truncated, except that a {@code Long} is
   * rounded instead.
   */
  Grid row(Object... cells) {
    StringBuilder line = new StringBuilder();
    for (int i = 0; i < columns.size(); i++) {
      Column column = columns.get(i);
      Object cell = cells[i];
      String text =
          cell instanceof Long number
              ? Columns.number(number, column.width())
              : String.valueOf(cell);
      line.append(i == 0 ? "" : " ");
      line.append(
          column.alignment() == Alignment.RIGHT
              ? Columns.right(text, column.width())
              : Columns.left(text, column.width()));
    }
    out.append(line.toString().stripTrailing()).append('\n');
    return this;
  }

  /**
   * Adds a row. If the last cell is too wide for its column, that cell is printed on a separate
   * line.
   */
  Grid rowWithLongEnd(Object... cells) {
    int last = columns.size() - 1;
    String end = String.valueOf(cells[last]);
    if (Columns.width(Foreign.shown(end)) <= columns.get(last).width()) {
      return row(cells);
    }
    Object[] shortened = cells.clone();
    shortened[last] = "";
    row(shortened);
    out.append(Columns.right(end, Columns.WIDTH)).append('\n');
    return this;
  }

  /** Adds a line of text that spans all columns. */
  Grid line(String text) {
    out.append(Columns.fit(text, Columns.WIDTH)).append('\n');
    return this;
  }

  @Override
  public String toString() {
    return out.toString();
  }
}
