#!/usr/bin/env python3
# SPDX-License-Identifier: GPL-2.0-or-later
"""An independent implementation of doc/reference/wire-format.md, written from that page alone.

If it does not interoperate with ferryd, the page is wrong or incomplete.

second.py ADDRESS PORT send FILE NAME [CHUNKS]
    Send over two connections, stopping after CHUNKS. Print how many chunks the receiver had.
second.py ADDRESS PORT fetch NAME FILE
second.py ADDRESS PORT serve VERSION
    Accept one connection as a server that supports only VERSION.
"""
import ctypes
import socket
import struct
import sys

(HELLO, WELCOME, REFUSED, CANCEL, ALIVE, PUT, READY, JOIN, ASK, HAVE, DATA, ZERO,
 FLUSH, FLUSHED, FINISH, DONE, GET, FILE) = range(1, 19)
CHUNK, PAGE = 524288, 4096

xxhash, zstd = ctypes.CDLL("libxxhash.so.0"), ctypes.CDLL("libzstd.so.1")
xxhash.XXH3_64bits.restype = ctypes.c_uint64
xxhash.XXH3_64bits.argtypes = [ctypes.c_char_p, ctypes.c_size_t]
zstd.ZSTD_decompress.restype = ctypes.c_size_t
zstd.ZSTD_decompress.argtypes = [ctypes.c_char_p, ctypes.c_size_t, ctypes.c_char_p, ctypes.c_size_t]


def string(text):
    return struct.pack(">H", len(text)) + text.encode()


def request(name, resume=0, amount=0):
    return struct.pack(">BBBBQ", 0, resume, 0, 1, amount) + string(name) + string("")


def pack_chunk(chunk):
    """Return the mask, the non-zero pages and the digest."""
    mask, pages = 0, b""
    for i in range(0, CHUNK // PAGE):
        page = chunk[i * PAGE:(i + 1) * PAGE]
        mask = mask << 1 | int(any(page))
        pages += page if any(page) else b""
    mask = mask.to_bytes(16, "big")
    if not pages:
        return mask, pages, 1
    digest = xxhash.XXH3_64bits(pages + mask, len(pages) + 16)
    return mask, pages, digest + 2 if digest < 2 else digest


def file_digest(digests):
    encoded = b"".join(struct.pack(">Q", d) for d in digests)
    return struct.pack(">Q", xxhash.XXH3_64bits(encoded, len(encoded)))


class Connection:
    def __init__(self, address, port):
        self.socket = socket.create_connection((address, port))
        self.send_frame(HELLO, 0, b"ferry-transfer\n" + struct.pack(">HH", 1, 1) + string("second"))
        version, body = self.expect(WELCOME)
        assert version == 1 and struct.unpack(">I", body[:4]) == (CHUNK,)

    def send_frame(self, kind, argument=0, body=b""):
        self.socket.sendall(struct.pack(">IHHQ", 12 + len(body), kind, 0, argument) + body)

    def read(self, length):
        data = b""
        while len(data) < length:
            more = self.socket.recv(length - len(data))
            if not more:
                sys.exit("connection closed")
            data += more
        return data

    def read_frame(self):
        length, kind, zero, argument = struct.unpack(">IHHQ", self.read(16))
        assert zero == 0
        body = self.read(length - 12)
        if kind in (REFUSED, CANCEL):
            sys.exit(f"refused: {argument} {body.decode()}")
        return (kind, argument, body) if kind != ALIVE else self.read_frame()

    def expect(self, expected):
        kind, argument, body = self.read_frame()
        assert kind == expected, f"{kind}, not {expected}"
        return argument, body


def send(address, port, path, name, max_chunks):
    content = open(path, "rb").read()
    chunks = [content[i:i + CHUNK] for i in range(0, len(content), CHUNK)]
    packed_chunks = [pack_chunk(chunk) for chunk in chunks]
    first, second = Connection(address, port), Connection(address, port)
    first.send_frame(PUT, len(content), request(name, resume=1, amount=len(content)))
    existing, token = first.expect(READY)
    second.send_frame(JOIN, 0, token)
    second.expect(READY)
    have = [False] * len(chunks)
    if existing:
        first.send_frame(ASK, 0, b"".join(struct.pack(">Q", f[2]) for f in packed_chunks))
        _, bits = first.expect(HAVE)
        have = [bool(bits[i // 8] & 0x80 >> i % 8) for i in range(len(chunks))]
    for i, (mask, pages, digest) in enumerate(packed_chunks[:max_chunks]):
        conn = (first, second)[i % 2]
        if have[i]:
            continue
        if digest == 1:
            conn.send_frame(ZERO, i * CHUNK, struct.pack(">Q", len(chunks[i])))
        else:
            header = struct.pack(">QII", digest, 0, len(chunks[i]))
            conn.send_frame(DATA, i * CHUNK, header + mask + pages)
    for conn in (first, second):
        conn.send_frame(FLUSH)
        conn.expect(FLUSHED)
    if max_chunks is None:
        first.send_frame(FINISH, len(content), file_digest(f[2] for f in packed_chunks))
        assert first.expect(DONE)[0] == len(content)
    print(sum(have))


def fetch(address, port, name, path):
    conn = Connection(address, port)
    conn.send_frame(GET, 0, request(name))
    size, _ = conn.expect(FILE)
    content, digests = bytearray(size), [0] * -(-size // CHUNK)
    while True:
        kind, offset, body = conn.read_frame()
        if kind == FLUSH:
            break
        if kind == ZERO:
            for i in range(offset // CHUNK, -(-(offset + struct.unpack(">Q", body)[0]) // CHUNK)):
                digests[i] = 1
            continue
        assert kind == DATA
        digest, compressed, length = struct.unpack(">QII", body[:16])
        mask, pages = int.from_bytes(body[16:32], "big"), body[32:]
        if compressed:
            buffer = ctypes.create_string_buffer(CHUNK)
            decompressed = zstd.ZSTD_decompress(buffer, CHUNK, pages, len(pages))
            pages = buffer.raw[:decompressed]
        for i in range(0, -(-length // PAGE)):
            if mask >> 127 - i & 1:
                page = min(PAGE, length - i * PAGE)
                content[offset + i * PAGE:offset + i * PAGE + page] = pages[:page]
                pages = pages[page:]
        digests[offset // CHUNK] = digest
        assert not pages and pack_chunk(bytes(content[offset:offset + length]))[2] == digest
    conn.send_frame(FLUSHED)
    final_size, digest = conn.expect(FINISH)
    assert final_size == size and digest == file_digest(digests)
    conn.send_frame(DONE, size)
    open(path, "wb").write(content)


def serve(address, port, version):
    listener = socket.create_server((address, port))
    print("listening", flush=True)
    conn = Connection.__new__(Connection)
    conn.socket = listener.accept()[0]
    _, body = conn.expect(HELLO)
    lowest, highest = struct.unpack(">HH", body[15:19])
    assert body[:15] == b"ferry-transfer\n" and not lowest <= version <= highest
    reason = f"this node speaks version {version}: upgrade the older one"
    conn.send_frame(REFUSED, 93, reason.encode())
    conn.socket.shutdown(socket.SHUT_WR)
    while conn.socket.recv(4096):
        pass


def main():
    address, port, verb, *rest = sys.argv[1:]
    if verb == "send":
        send(address, int(port), rest[0], rest[1], int(rest[2]) if rest[2:] else None)
    elif verb == "fetch":
        fetch(address, int(port), *rest)
    else:
        serve(address, int(port), int(rest[0]))


main()
