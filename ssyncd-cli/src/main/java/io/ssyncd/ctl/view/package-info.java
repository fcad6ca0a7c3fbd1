/** Renders the daemon's responses as text for people. Start with {@link StatusText}. */
@NullMarked
package io.ssyncd.ctl.view;

import org.jspecify.annotations.NullMarked;
