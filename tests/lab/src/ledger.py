# SPDX-License-Identifier: GPL-2.0-or-later
"""ledger.py ADDRESS PORT: prints "BOOT NUMBER ERRORS NODE" for each line of a guest/ledger.S.

Its serial port arrives by UDP. A line that a migration or a crash has cut is dropped."""
import re
import socket
import sys
from collections import defaultdict

server = socket.socket(type=socket.SOCK_DGRAM)
server.bind((sys.argv[1], int(sys.argv[2])))
pending = defaultdict(str)
while True:
    data, sender = server.recvfrom(4096)
    *lines, pending[sender] = (pending[sender] + data.decode("latin-1")).split("\n")
    for line in lines:
        if re.fullmatch("([0-9a-f]{8} ){3}", line):
            boot, number, errors = line.split()
            print(f"boot-{boot}", int(number, 16), int(errors, 16), f"node{sender[0][-1]}",
                  flush=True)
