package io.ssyncd.files;

import org.jspecify.annotations.Nullable;

/**
 * The result of {@code files dismiss} on one member.
 *
 * @param copies the number of copies that the member reported
 * @param error why they are not known to be dismissed; null if they are
 */
public record Dismissal(String member, int copies, @Nullable String error) {}
