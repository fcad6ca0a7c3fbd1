package io.ssyncd.ctl.terminal;

import io.ssyncd.cli.TerminalEscaper;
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
  private final StringBuilder out = new StringBuilder();

  private TextGrid(List<Column> columns) {
    this.columns = columns;
    addRow(columns.stream().map(Column::heading).toArray());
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
  public TextGrid addRow(Object... cells) {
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
    out.append(line.toString().stripTrailing()).append('\n');
    return this;
  }

  /**
   * Adds a row. If the last cell is too wide for its column, that cell is printed on a separate
   * line.
   */
  public TextGrid addRowWrappingLastCell(Object... cells) {
    int last = columns.size() - 1;
    String end = String.valueOf(cells[last]);
    if (ColumnFormatter.displayWidth(TerminalEscaper.escape(end)) <= columns.get(last).width()) {
      return addRow(cells);
    }
    Object[] shortened = cells.clone();
    shortened[last] = "";
    addRow(shortened);
    out.append(ColumnFormatter.alignRight(end, ColumnFormatter.MAX_LINE_WIDTH)).append('\n');
    return this;
  }

  /** Adds a line of text that spans all columns. */
  public TextGrid addLine(String text) {
    out.append(ColumnFormatter.abbreviate(text, ColumnFormatter.MAX_LINE_WIDTH)).append('\n');
    return this;
  }

  @Override
  public String toString() {
    return out.toString();
  }
}
