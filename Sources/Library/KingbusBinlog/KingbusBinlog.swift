// The library for other packages: ``RowChangeReader``, and the decoders that it is built on. docs/library.md has an example.
@_exported import Common
@_exported import LogFormat
@_exported import MySQLWire
