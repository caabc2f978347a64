"""Many clients of a node on this machine. Each command prints one line when its work is done.

    crowd.py stall PORT USER PASSWORD KIND COUNT BYTES   readers take BYTES of a dump and then nothing, until the process is ended
    crowd.py read PORT USER PASSWORD KIND BYTES          prints the seconds that one reader needs for BYTES of a dump
    crowd.py idle PORT USER PASSWORD COUNT               clients log in and send nothing more, until the process is ended
    crowd.py silent PORT COUNT                           connections that send nothing, until the process is ended
    crowd.py probe PORT KIND COUNT                       prints the seconds that /readyz needs beside COUNT unfinished requests

KIND is plain, or a list of tls, zlib and zstd with + between them.
"""
import hashlib
import resource
import signal
import socket
import ssl
import struct
import sys
import time

TLS = ssl.SSLContext(ssl.PROTOCOL_TLS_CLIENT)
TLS.check_hostname = False
TLS.verify_mode = ssl.CERT_NONE
# PROTOCOL_41, SECURE_CONNECTION and PLUGIN_AUTH, and what each kind adds.
CAPABILITIES = {"": 0x88200, "tls": 0x800, "zlib": 0x20, "zstd": 1 << 26}


def connect(port):
    return socket.create_connection(("127.0.0.1", int(port)), timeout=120)


def take(connection, count):
    """Returns the last piece of the next count bytes."""
    piece = b""
    while count > 0:
        piece = connection.recv(min(count, 1 << 20)) or sys.exit("the node has closed a connection")
        count -= len(piece)
    return piece


def receive(connection):
    payload = take(connection, int.from_bytes(take(connection, 4)[:3], "little"))
    return sys.exit(f"refused: {payload!r}") if payload[0] == 0xFF else payload


def packet(payload, sequence=0):
    return struct.pack("<I", len(payload) | sequence << 24) + payload


def log_in(port, user, password, kinds):
    connection = connect(port)
    greeting = receive(connection)
    start = greeting.index(0) + 5
    nonce = greeting[start : start + 8] + greeting[start + 27 : start + 39]
    head = struct.pack("<IIB23x", sum(CAPABILITIES.get(name, 0) for name in kinds + [""]), 1 << 24, 45)
    if "tls" in kinds:
        connection.sendall(packet(head, 1))
        connection = TLS.wrap_socket(connection)
    digest = hashlib.sha256(password.encode()).digest()
    mask = hashlib.sha256(hashlib.sha256(digest).digest() + nonce).digest()
    proof = bytes(left ^ right for left, right in zip(digest, mask))
    level = b"\3" if "zstd" in kinds else b""
    connection.sendall(packet(head + user.encode() + b"\0\x20" + proof + b"caching_sha2_password\0" + level, 1 + ("tls" in kinds)))
    while receive(connection)[0] != 0:
        pass
    return connection


def dump(port, user, password, kind, server_id):
    kinds = kind.split("+")
    connection = log_in(port, user, password, kinds)
    settings = b"\3SET @source_binlog_checksum = 'CRC32', net_write_timeout = 600"
    for command in packet(settings), packet(b"\x1e" + struct.pack("<HIIQIQ", 4, server_id, 0, 4, 8, 0)):
        is_compressed = "zlib" in kinds or "zstd" in kinds
        connection.sendall(struct.pack("<I3x", len(command)) + command if is_compressed else command)
    return connection


def stall(port, user, password, kind, count, byte_count):
    readers = []
    for number in range(int(count)):
        readers.append(dump(port, user, password, kind, 1000 + number))
        # Otherwise the kernel would hold megabytes for each of these clients.
        readers[-1].setsockopt(socket.SOL_SOCKET, socket.SO_RCVBUF, 128 << 10)
        take(readers[-1], int(byte_count))
    print("ready", flush=True)
    signal.pause()


def read(port, user, password, kind, byte_count):
    start = time.monotonic()
    take(dump(port, user, password, kind, 999), int(byte_count))
    print(time.monotonic() - start)


def hold(connections):
    print("ready" if connections else "none", flush=True)
    signal.pause()


def idle(port, user, password, count):
    hold([log_in(port, user, password, ["plain"]) for _ in range(int(count))])


def silent(port, count):
    hold([connect(port) for _ in range(int(count))])


def probe(port, kind, count):
    def client():
        return TLS.wrap_socket(connect(port)) if kind == "tls" else connect(port)

    unfinished = []
    # A third sends a head without its body, a third half a head, and a third nothing. Without a whole head a connection lasts only seconds, and
    # handshakes are slow on a busy machine; so this is the order in which most are open at the end.
    for text in b"GET /readyz HTTP/1.1\r\nContent-Length: 9\r\n\r\n", b"GET /readyz HTTP/1.1\r\nHo", b"":
        for _ in range(int(count) // 3):
            unfinished.append(client() if text else connect(port))
            unfinished[-1].sendall(text)
    start = time.monotonic()
    check = client()
    check.sendall(b"GET /readyz HTTP/1.0\r\n\r\n")
    answer = check.recv(1000)
    print(time.monotonic() - start) if b" 200 " in answer else sys.exit(f"the answer is {answer!r}")


most = resource.getrlimit(resource.RLIMIT_NOFILE)[1]
resource.setrlimit(resource.RLIMIT_NOFILE, (most, most))
{"stall": stall, "read": read, "idle": idle, "silent": silent, "probe": probe}[sys.argv[1]](*sys.argv[2:])
