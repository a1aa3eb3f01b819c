"""Receive a labmesh webhook and mail each message. The signing secret is in WEBHOOK_SECRET."""

import argparse
import base64
import hmac
import json
import os
import smtplib
import time
from email.message import EmailMessage
from email.utils import formatdate
from http.server import BaseHTTPRequestHandler, ThreadingHTTPServer

BODY_BYTES_MAX = 64 << 10
AGE_SECONDS_MAX = 300


class Receiver(BaseHTTPRequestHandler):
    timeout = 15
    key: bytes
    args: argparse.Namespace

    def do_POST(self) -> None:
        try:
            self.mail(self.verified_body())
        except ValueError as error:
            self.answer(401, str(error))
        except OSError as error:  # labmesh tries again
            self.answer(502, f"send mail: {error}")
        else:
            self.answer(200, "sent")

    def verified_body(self) -> bytes:
        length = int(self.headers.get("content-length", "0"))
        body = self.rfile.read(min(max(length, 0), BODY_BYTES_MAX))
        timestamp = self.headers.get("webhook-timestamp", "0")
        signed = f"{self.headers['webhook-id']}.{timestamp}.".encode() + body
        expected = b"v1," + base64.b64encode(hmac.digest(self.key, signed, "sha256"))
        signatures = self.headers.get("webhook-signature", "").encode().split()
        if not any(hmac.compare_digest(expected, signature) for signature in signatures):
            raise ValueError("wrong signature")
        if abs(time.time() - int(timestamp)) > AGE_SECONDS_MAX:
            raise ValueError("the request is too old, or a clock is wrong")
        return body

    def mail(self, body: bytes) -> None:
        event = json.loads(body)
        message = EmailMessage()
        message["From"] = self.args.sender
        message["To"] = self.args.to
        message["Date"] = formatdate()
        message["Subject"] = " ".join(event["data"]["summary"].split())
        message["Message-ID"] = f"<{self.headers['webhook-id']}@labmesh>"  # the same for a repeat
        message.set_content(json.dumps(event, indent=2, ensure_ascii=False), cte="quoted-printable")
        with smtplib.SMTP(self.args.smtp, timeout=self.timeout) as smtp:
            smtp.send_message(message)

    def answer(self, status: int, text: str) -> None:
        self.send_response(status)
        self.send_header("Content-Type", "text/plain; charset=utf-8")
        self.end_headers()
        self.wfile.write(text.encode())


def main() -> None:
    parser = argparse.ArgumentParser(description=__doc__)
    parser.add_argument("--listen", default="127.0.0.1:8025", metavar="HOST:PORT")
    parser.add_argument("--smtp", required=True, metavar="HOST:PORT")
    parser.add_argument("--sender", required=True, metavar="ADDRESS")
    parser.add_argument("--to", required=True, metavar="ADDRESS")
    Receiver.args = parser.parse_args()
    Receiver.key = base64.b64decode(os.environ.get("WEBHOOK_SECRET", "").removeprefix("whsec_"))
    if not Receiver.key:
        parser.error("set WEBHOOK_SECRET to the secret that `labmesh webhook add` printed")
    host, _, port = Receiver.args.listen.rpartition(":")
    ThreadingHTTPServer((host, int(port)), Receiver).serve_forever()


if __name__ == "__main__":
    main()
