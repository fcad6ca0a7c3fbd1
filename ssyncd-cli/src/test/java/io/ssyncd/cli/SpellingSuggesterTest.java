package io.ssyncd.cli;

import static org.assertj.core.api.Assertions.assertThat;

import java.util.List;
import org.junit.jupiter.api.Test;

class SpellingSuggesterTest {
  private static final List<String> VERBS = List.of("status", "start", "show", "snapshot");

  @Test
  void suggestsCommandForTypo() {
    assertThat(SpellingSuggester.closestMatch("statsu", VERBS)).contains("status");
    assertThat(SpellingSuggester.closestMatch("shwo", VERBS)).contains("show");
  }

  @Test
  void suggestsNothingForUnrelatedWord() {
    assertThat(SpellingSuggester.closestMatch("failover", VERBS)).isEmpty();
    assertThat(SpellingSuggester.closestMatch("x", VERBS)).isEmpty();
  }
}
