package io.ssyncd.files;

import org.jspecify.annotations.Nullable;

/**
 * The result of {@code files dismiss} on one member.
 *
 * @param copies the number of conflict copies that the member reported
 * @param error why the dismissal could not be confirmed, or null on success
 */
public record Dismissal(String member, int copies, @Nullable String error) {}
