// The library for other packages: ``RowChangeReader``, and the decoders that it is built on. The page library.md has an example.
@_exported import Common
@_exported import LogFormat
@_exported import MySQLWire
