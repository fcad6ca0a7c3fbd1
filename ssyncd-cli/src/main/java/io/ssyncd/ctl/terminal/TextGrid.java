package io.ssyncd.ctl.terminal;

import io.ssyncd.cli.TerminalEscaper;
import java.util.ArrayList;
import java.util.List;

/**
 * A text table with a heading row and fixed-width columns. The total width, including separators,
 * is at most 80 characters.
 */
public final class TextGrid {
  /**
   * The layout of one table column.
   *
   * @param width the width in terminal character cells
   */
  public record Column(String heading, int width, Alignment alignment) {}

  public enum Alignment {
    LEFT,
    RIGHT
  }

  private final List<Column> columns;
  private final String heading;

  /** The text of each row, with its line endings. */
  private final List<String> rows = new ArrayList<>();

  private TextGrid(List<Column> columns) {
    this.columns = columns;
    this.heading = formatRow(columns.stream().map(Column::heading).toArray());
  }

  public static TextGrid of(Column... columns) {
    int width = columns.length - 1;
    for (Column column : columns) {
      width += column.width();
    }
    if (width > ColumnFormatter.MAX_LINE_WIDTH) {
      throw new IllegalArgumentException(
          width + " columns exceed the limit of " + ColumnFormatter.MAX_LINE_WIDTH);
    }
    return new TextGrid(List.of(columns));
  }

  public static Column leftAlignedColumn(String heading, int width) {
    return new Column(heading, width, Alignment.LEFT);
  }

  public static Column rightAlignedColumn(String heading, int width) {
    return new Column(heading, width, Alignment.RIGHT);
  }

  /**
   * Adds a row. Text that is too wide for its column is abbreviated. A {@code Long} that is too
   * wide is rounded, for example to 1.2M.
   */
  public void addRow(Object... cells) {
    rows.add(formatRow(cells));
  }

  private String formatRow(Object[] cells) {
    StringBuilder line = new StringBuilder();
    for (int i = 0; i < columns.size(); i++) {
      Column column = columns.get(i);
      Object cell = cells[i];
      String text =
          cell instanceof Long number
              ? ColumnFormatter.formatNumber(number, column.width())
              : String.valueOf(cell);
      line.append(i == 0 ? "" : " ");
      line.append(
          column.alignment() == Alignment.RIGHT
              ? ColumnFormatter.alignRight(text, column.width())
              : ColumnFormatter.alignLeft(text, column.width()));
    }
    return line.toString().stripTrailing() + "\n";
  }

  /**
   * Adds a row. If the last cell is too wide for its column, that cell is printed on a separate
   * line.
   */
  public void addRowWrappingLastCell(Object... cells) {
    int last = columns.size() - 1;
    String end = String.valueOf(cells[last]);
    if (ColumnFormatter.displayWidth(TerminalEscaper.escape(end)) <= columns.get(last).width()) {
      addRow(cells);
      return;
    }
    Object[] shortened = cells.clone();
    shortened[last] = "";
    rows.add(
        formatRow(shortened)
            + ColumnFormatter.alignRight(end, ColumnFormatter.MAX_LINE_WIDTH)
            + "\n");
  }

  public boolean isEmpty() {
    return rows.isEmpty();
  }

  /**
   * Returns the heading, at most {@code maxRows} rows, and a line that counts the omitted rows.
   *
   * @param hint ends that line, and says where to find those rows
   */
  public String format(int maxRows, String hint) {
    int shown = Math.min(maxRows, rows.size());
    return heading
        + String.join("", rows.subList(0, shown))
        + formatOmitted(rows.size() - shown, hint);
  }

  /** Returns the last line of a shortened list, or an empty string unless the count is positive. */
  public static String formatOmitted(long count, String hint) {
    return count > 0 ? "and " + count + " more" + hint + "\n" : "";
  }

  @Override
  public String toString() {
    return format(rows.size(), "");
  }
}
