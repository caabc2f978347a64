/// The database in which `flashback` keeps the progress of runs that it writes to the binary log. The first such run creates it.
package let progressDatabase: String = "kingbus_flashback"
