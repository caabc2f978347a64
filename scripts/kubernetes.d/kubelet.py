"""Stands in for the scheduler, the kubelet and DNS: kubelet.py FOLDER ADDRESS PROGRAMS

It runs the first container of each pod with this machine's programs, as the pod's user, and with a network and mounts of its own.
In FOLDER, the file off/POD switches a pod's machine off, exec/POD runs a command in a pod, and `stops` lists the pods that were stopped.
"""

import base64
import itertools
import json
import os
import re
import shlex
import socket
import ssl
import subprocess
import sys
import threading
import time
import urllib.request
from pathlib import Path

FOLDER, HOST, PROGRAMS = Path(sys.argv[1]), sys.argv[2], sys.argv[3]
DOMAIN = "default.svc.cluster.local"
API_TLS = ssl.create_default_context(cafile=FOLDER / "api/apiserver.crt")
PROBE_TLS = ssl._create_unverified_context()
numbers = itertools.count(2)
pods = {}


def api(method, path, body=None):
    kind = "application/strategic-merge-patch+json" if method == "PATCH" else "application/json"
    request = urllib.request.Request(
        f"https://{HOST}:6443/api/v1/namespaces/default/{path}", body and json.dumps(body).encode(),
        {"Authorization": "Bearer admin", "Content-Type": kind}, method=method)
    return json.load(urllib.request.urlopen(request, context=API_TLS, timeout=30))


def serve_names():
    """Answers questions for IPv4 addresses (RFC 1035, section 4.1)."""
    server = socket.socket(socket.AF_INET, socket.SOCK_DGRAM)
    server.bind((HOST, 53))
    while True:
        query, client = server.recvfrom(4096)
        labels, end = [], 12
        while query[end]:
            labels.append(query[end + 1:end + 1 + query[end]].decode())
            end += 1 + query[end]
        names = {pod.host_name: pod.address for pod in list(pods.values())} | {f"kubernetes.{DOMAIN}": HOST, f"mysql.{DOMAIN}": HOST}
        address = names.get(".".join(labels))
        record = b"\xc0\x0c\0\1\0\1\0\0\0\1\0\4" + socket.inet_aton(address) if address and query[end + 1:end + 3] == b"\0\1" else b""
        head = bytes([0x85, 0x80 if address else 0x83, 0, 1, 0, bool(record), 0, 0, 0, 0])
        server.sendto(query[:2] + head + query[12:end + 5] + record, client)


class Pod:
    """A pod that is bound to the machine. As in Kubernetes, its successor gets another address."""

    def __init__(self, pod):
        self.name, self.uid, self.spec = pod["metadata"]["name"], pod["metadata"]["uid"], pod["spec"]
        self.container = self.spec["containers"][0]
        self.host_name = f"{self.name}.{self.spec.get('subdomain')}.{DOMAIN}"
        self.process = self.status = self.kill_at = None
        self.started_at, self.probed_at, self.failures, self.is_ready = 0, 0, 0, False
        number = next(numbers)
        self.space, self.address = f"pod{number}", f"{HOST.rpartition('.')[0]}.{number}"
        subprocess.run(["sh", "-ec", """
            ip netns add $0; ip link add $0 type veth peer name eth0 netns $0; ip link set $0 master pods up
            ip -n $0 address add $1/24 dev eth0; ip -n $0 link set eth0 up; ip -n $0 link set lo up""", self.space, self.address], check=True)

    def files(self, volume):
        if "secret" in volume:
            data = api("GET", "secrets/" + volume["secret"]["secretName"])["data"]
            paths = {item["key"]: item["path"] for item in volume["secret"].get("items", [])} or {key: key for key in data}
            return {path: base64.b64decode(data[key]).decode() for key, path in paths.items()}
        if "configMap" in volume:
            return api("GET", "configmaps/" + volume["configMap"]["name"])["data"]
        if "projected" in volume:
            token = api("POST", f"serviceaccounts/{self.spec['serviceAccountName']}/token", {"spec": {}})["status"]["token"]
            return {"token": token, "namespace": "default", "ca.crt": (FOLDER / "api/apiserver.crt").read_text()}
        return {}

    def folder(self, volume):
        claim = volume.get("persistentVolumeClaim")
        name = api("GET", "persistentvolumeclaims/" + claim["claimName"])["metadata"]["uid"] if claim else self.uid + volume["name"]
        folder = FOLDER / "volumes" / name
        folder.mkdir(parents=True, exist_ok=True)
        os.chown(folder, 0, self.spec["securityContext"]["fsGroup"])
        folder.chmod(0o2775)
        for path, text in self.files(volume).items():
            (folder / path).write_text(text)
            (folder / path).chmod((volume.get("secret") or volume.get("configMap") or volume["projected"])["defaultMode"])
        return folder

    def start(self):
        folders = {volume["name"]: self.folder(volume) for volume in self.spec["volumes"]}
        # The only variable without a value is the pod's name.
        variables = {variable["name"]: variable.get("value", self.name) for variable in self.container.get("env", [])}
        variables |= {"PATH": "/run/programs:/usr/sbin:/usr/bin:/bin", "KUBERNETES_SERVICE_HOST": HOST, "KUBERNETES_SERVICE_PORT": "6443"}
        mounts = [(PROGRAMS, "/run/programs")] + [(folders[mount["name"]], mount["mountPath"]) for mount in self.container["volumeMounts"]]
        # The volumes may be in /tmp, so that is covered last.
        lines = [shlex.join(["mount", "--bind", "-o", "X-mount.mkdir", str(source), path])
                 for source, path in sorted(mounts, key=lambda mount: mount[1] == "/tmp")]
        user = self.spec["securityContext"]
        lines.append(f'cd /; exec setpriv --reuid {user["runAsUser"]} --regid {user["runAsGroup"]} --groups {user["fsGroup"]} env -i "$@"')
        enter = ["nsenter", f"--net=/run/netns/{self.space}", "unshare", "--mount", "sh", "-ec", "\n".join(lines), "pod"]
        self.enter = enter + [f"{name}={value}" for name, value in variables.items()]
        (FOLDER / "exec" / self.name).write_text(f'exec {shlex.join(self.enter)} "$@"\n')
        words = [re.sub(r"\$\((\w+)\)", lambda found: variables.get(found[1], found[0]), word)
                 for word in self.container["command"] + self.container.get("args", [])]
        with open(FOLDER / f"{self.name}.log", "a") as log:
            self.process, self.started_at = subprocess.Popen(self.enter + words, stdout=log, stderr=log), time.time()

    def passes(self, probe):
        if "exec" in probe:
            return subprocess.run(self.enter + probe["exec"]["command"]).returncode == 0
        request = probe["httpGet"]
        port = next(port["containerPort"] for port in self.container["ports"] if port["name"] == request["port"])
        url = f"{request['scheme'].lower()}://{self.address}:{port}{request['path']}"
        try:
            return urllib.request.urlopen(url, context=PROBE_TLS, timeout=probe["timeoutSeconds"]).status == 200
        except OSError:
            return False

    def runs(self):
        return self.process is not None and self.process.poll() is None

    def probe(self):
        probe = self.container.get("readinessProbe")
        if not probe or not self.runs():
            self.is_ready = self.runs()
        elif time.time() >= max(self.probed_at + probe["periodSeconds"], self.started_at + probe.get("initialDelaySeconds", 0)):
            self.probed_at, self.failures = time.time(), 0 if self.passes(probe) else self.failures + 1
            self.is_ready = self.failures == 0 or self.is_ready and self.failures < probe["failureThreshold"]

    def report(self, phase, state):
        status = {
            "phase": phase, "podIP": self.address, "conditions": [{"type": "Ready", "status": str(self.is_ready)}],
            "containerStatuses": [{"name": self.container["name"], "ready": self.is_ready, "state": state}]}
        if json.dumps(status) != self.status:
            reported = json.dumps(status)
            status["conditions"][0]["lastTransitionTime"] = time.strftime("%FT%TZ", time.gmtime())
            api("PATCH", f"pods/{self.name}/status", {"status": status})
            self.status = reported

    def stop(self, seconds):
        if not self.runs():
            (FOLDER / "exec" / self.name).unlink(missing_ok=True)
            api("DELETE", f"pods/{self.name}", {"gracePeriodSeconds": 0, "preconditions": {"uid": self.uid}})
        elif self.kill_at is None:
            self.kill_at = time.time() + seconds
            with open(FOLDER / "stops", "a") as stops:
                print(self.name, file=stops)
            self.process.terminate()
        elif time.time() > self.kill_at:
            self.process.kill()

    def step(self, metadata):
        if (FOLDER / "off" / self.name).exists():
            if self.runs():
                self.process.kill()
            self.is_ready = False
            self.report("Running", {"running": {}})
        elif "deletionTimestamp" in metadata:
            self.stop(metadata["deletionGracePeriodSeconds"])
        elif self.spec["restartPolicy"] == "Never" and self.process and not self.runs():
            self.is_ready, code = False, self.process.returncode
            self.report("Failed" if code else "Succeeded", {"terminated": {"exitCode": code}})
        else:
            if not self.process or self.spec["restartPolicy"] == "Always" and not self.runs() and time.time() > self.started_at + 10:
                self.start()
            self.probe()
            self.report("Running", {"running": {}} if self.runs() else {"waiting": {"reason": "CrashLoopBackOff"}})


def schedule(pod):
    claims = [volume["persistentVolumeClaim"]["claimName"] for volume in pod["spec"]["volumes"] if "persistentVolumeClaim" in volume]
    if not any("deletionTimestamp" in api("GET", "persistentvolumeclaims/" + claim)["metadata"] for claim in claims):
        name = pod["metadata"]["name"]
        api("POST", f"pods/{name}/binding", {"metadata": {"name": name}, "target": {"name": "machine"}})


def main():
    threading.Thread(target=serve_names, daemon=True).start()
    while True:
        listed = {pod["metadata"]["uid"]: pod for pod in api("GET", "pods")["items"]}
        for uid in pods.keys() - listed.keys():
            subprocess.run(["ip", "netns", "delete", pods.pop(uid).space], check=True)
        for uid, pod in listed.items():
            try:
                if "nodeName" not in pod["spec"]:
                    schedule(pod)
                    continue
                if uid not in pods:
                    pods[uid] = Pod(pod)
                pods[uid].step(pod["metadata"])
            except OSError as error:  # An object may be gone, or not be there yet.
                print(pod["metadata"]["name"], error, flush=True)
        time.sleep(0.5)


main()
