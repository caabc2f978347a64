#ifndef KINGBUS_CRASH_REPORT_H
#define KINGBUS_CRASH_REPORT_H

/// From now on, a crash prints the heading and the addresses of the thread's calls to stderr, before the signal has its former effect.
///
/// The heading is copied. Call this once, before the program starts a thread.
void kingbus_report_crashes(const char *heading);

#endif
