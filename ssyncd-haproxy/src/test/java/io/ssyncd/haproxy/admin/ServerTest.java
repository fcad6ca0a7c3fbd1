package io.ssyncd.haproxy.admin;

import static org.assertj.core.api.Assertions.assertThat;

import org.junit.jupiter.api.Test;

class ServerTest {
  private static final String ROW = "1 shop 1 a 10.0.0.1 2 0 1 1 99 6 3 4 6 0 0 0 - 80 -";

  @Test
  void comparisonOfOutputsIgnoresOnlyTheTimeSinceTheLastChange() {
    String start = "1\n" + ROW + "\n";
    for (int column = 0; column < 20; column++) {
      String[] changed = ROW.split(" ", -1);
      changed[column] = "100";

      assertThat(Server.describeSameServers(start + ROW, start + String.join(" ", changed)))
          .as("column %s", column)
          .isEqualTo(column == 9);
    }
    assertThat(Server.describeSameServers(start, start + ROW)).isFalse();
  }
}
