package io.ssyncd.ctl.terminal;

import static org.assertj.core.api.Assertions.assertThat;

import io.ssyncd.cli.TerminalEscaper;
import org.junit.jupiter.api.Test;

class ColumnFormatterTest {
  @Test
  void abbreviatesLongNameInTheMiddle() {
    assertThat(ColumnFormatter.abbreviate("balancer-of-the-north-1", 12)).isEqualTo("balan..rth-1");
    assertThat(ColumnFormatter.alignLeft("lb1", 5)).isEqualTo("lb1  ");
    assertThat(ColumnFormatter.alignRight("lb1", 5)).isEqualTo("  lb1");
    assertThat(ColumnFormatter.abbreviate("abc", 2)).isEqualTo("..");
  }

  @Test
  void roundsNumberOnlyIfWiderThanColumn() {
    assertThat(ColumnFormatter.formatNumber(2_000_000, 7)).isEqualTo("2000000");
    assertThat(ColumnFormatter.formatNumber(12_345_678, 7)).isEqualTo("12.35M");
    assertThat(ColumnFormatter.formatNumber(12_345_678_901L, 5)).isEqualTo("12.3G");
    assertThat(ColumnFormatter.formatNumber(Long.MAX_VALUE, 5)).isEqualTo("9.22E");
    assertThat(ColumnFormatter.formatNumber(999_999, 5)).isEqualTo("1000K");
  }

  @Test
  void measuresWideAndCombiningCharactersByTerminalWidth() {
    assertThat(ColumnFormatter.displayWidth("äöü")).isEqualTo(3);
    assertThat(ColumnFormatter.displayWidth("商店")).isEqualTo(4);
    assertThat(ColumnFormatter.displayWidth("e\u0301")).isEqualTo(1);
    assertThat(ColumnFormatter.alignLeft("商店", 6)).isEqualTo("商店  ");
    assertThat(ColumnFormatter.displayWidth(ColumnFormatter.abbreviate("商店商店商店商店", 7)))
        .isLessThanOrEqualTo(7);
  }

  @Test
  void escapesTerminalControlCharacters() {
    assertThat(ColumnFormatter.abbreviate("a\u001b[2Jb", 20)).isEqualTo("a\\x1b[2Jb");
    assertThat(TerminalEscaper.escape("user\u202etxt.exe")).isEqualTo("user\\u202etxt.exe");
    assertThat(TerminalEscaper.escape("\u0085\u007f")).isEqualTo("\\x85\\x7f");
  }
}
