package io.ssyncd.source.nft;

import static org.assertj.core.api.Assertions.assertThat;

import java.util.List;
import org.junit.jupiter.api.Test;

/** Tests glob patterns on map names that contain spaces, dots and slashes. */
class MapGlobsTest {
  @Test
  void globsSupportStarAndQuestionMarkWildcards() {
    MapGlobs globs =
        new MapGlobs(List.of("inet shop clients*", "ip nftlb persist-?", "* a.b/*/80"));
    assertThat(globs.match("inet shop clients")).isTrue();
    assertThat(globs.match("inet shop clients6")).isTrue();
    assertThat(globs.match("ip nftlb persist-a")).isTrue();
    assertThat(globs.match("ip x a.b/10.0.0.1/tcp/80")).isTrue();

    assertThat(globs.match("inet shop client")).isFalse();
    assertThat(globs.match("my inet shop clients")).isFalse();
    assertThat(globs.match("ip nftlb persist-")).isFalse();
    assertThat(globs.match("ip nftlb persist-ab")).isFalse();
    assertThat(globs.match("ip x axb/c/80")).isFalse();
    assertThat(globs).hasToString("inet shop clients*, ip nftlb persist-?, * a.b/*/80");
  }

  @Test
  void regexMetacharactersMatchLiterally() {
    assertThat(new MapGlobs(List.of("ip t [a]|\\E$")).match("ip t [a]|\\E$")).isTrue();
    assertThat(new MapGlobs(List.of("ip t [a]")).match("ip t a")).isFalse();
    assertThat(new MapGlobs(List.of()).match("ip t a")).isFalse();
  }
}
