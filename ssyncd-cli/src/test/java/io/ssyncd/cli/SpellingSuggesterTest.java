package io.ssyncd.cli;

import static org.assertj.core.api.Assertions.assertThat;

import java.util.List;
import org.junit.jupiter.api.Test;

class SpellingSuggesterTest {
  private static final List<String> COMMANDS = List.of("status", "start", "show", "snapshot");

  @Test
  void suggestsCommandForTypo() {
    assertThat(SpellingSuggester.closestMatch("statsu", COMMANDS)).contains("status");
    assertThat(SpellingSuggester.closestMatch("shwo", COMMANDS)).contains("show");
  }

  @Test
  void suggestsNothingForUnrelatedWord() {
    assertThat(SpellingSuggester.closestMatch("failover", COMMANDS)).isEmpty();
    assertThat(SpellingSuggester.closestMatch("x", COMMANDS)).isEmpty();
  }
}
