"""Writes a binlog that has the transactions of another one several times: lengthen.py SOURCE COPIES RESULT

The copies get the next GTIDs, and their own positions and checksums. All other bytes stay as the server wrote them. The source must have the
transactions of one server from number 1 on, and end with a Rotate event.
"""

import pathlib
import struct
import sys
import zlib

GTID_EVENT = 33
# Offsets in an event. A GTID event has its number, and two numbers of the logical clock.
TYPE, SIZE, END, COUNTERS = 4, 9, 13, (36, 45, 53)

source, events, offset = pathlib.Path(sys.argv[1]).read_bytes(), [], 4
while offset < len(source):
    (size,) = struct.unpack_from("<I", source, offset + SIZE)
    events.append(source[offset : offset + size - 4])
    offset += size
starts = [index for index, event in enumerate(events) if event[TYPE] == GTID_EVENT]
result = bytearray(source[:4])


def append(part, earlier_transactions=0):
    for event in map(bytearray, part):
        if event[TYPE] == GTID_EVENT:
            for place in COUNTERS:
                struct.pack_into("<Q", event, place, struct.unpack_from("<Q", event, place)[0] + earlier_transactions)
        struct.pack_into("<I", event, END, len(result) + len(event) + 4)
        result.extend(event + struct.pack("<I", zlib.crc32(event)))


append(events[: starts[0]])
for copy in range(int(sys.argv[2])):
    append(events[starts[0] : -1], copy * len(starts))
append(events[-1:])
pathlib.Path(sys.argv[3]).write_bytes(result)
