"""Runs Lambda functions as child processes of LocalStack instead of containers (LAMBDA_RUNTIME_EXECUTOR=local).

It supports only Node functions in zip packages, without layers, isolation or memory limits. It uses internals of
LocalStack 2026.3.0, so keep that version pinned.
"""

import contextlib
import json
import os
import queue
import signal
import subprocess
import threading
import time

from localstack.services.lambda_.invocation.lambda_models import InvocationResult
from localstack.services.lambda_.invocation.plugins import RuntimeExecutorPlugin
from localstack.services.lambda_.invocation.runtime_executor import RuntimeExecutor

BOOTSTRAP = os.path.join(os.path.dirname(os.path.abspath(__file__)), "bootstrap.ts")

#: A function's module must load within this time, as on Lambda.
INIT_SECONDS = 10

#: The log and the responses arrive through different pipes, so bootstrap.ts prints this mark before each response.
END_OF_LOG = "<localexec: end of log>"


class Sandbox:
    """A process that runs bootstrap.ts. It reads requests from stdin and writes responses to a pipe, one per line."""

    def __init__(self, folder, env, log_lines):
        read_end, write_end = os.pipe()
        self.process = subprocess.Popen(
            [os.environ["LOCALEXEC_NODE"], BOOTSTRAP, str(write_end), END_OF_LOG],
            cwd=folder,
            env=env,
            stdin=subprocess.PIPE,
            stdout=subprocess.PIPE,
            stderr=subprocess.STDOUT,
            pass_fds=[write_end],
            start_new_session=True,
        )
        os.close(write_end)
        self.responses = queue.Queue()
        self.log_ends = threading.Semaphore(0)
        self._start_thread(self._read_responses, os.fdopen(read_end))
        self.log_reader = self._start_thread(self._read_lines, self.process.stdout, log_lines)
        self._start_thread(self._kill_children_after_exit)

    @staticmethod
    def _start_thread(target, *args):
        thread = threading.Thread(target=target, args=args, daemon=True)
        thread.start()
        return thread

    def _read_responses(self, pipe):
        for line in pipe:
            self.log_ends.acquire()
            self.responses.put(json.loads(line))
        self.responses.put({"kind": "exited"})

    def _read_lines(self, pipe, log_lines):
        for line in pipe:
            # If the function's last output has no line break, the mark follows it on the same line.
            text, mark, _ = line.decode(errors="replace").removesuffix("\n").partition(END_OF_LOG)
            if text or not mark:
                log_lines.append(text + "\n")
            if mark:
                self.log_ends.release()

    def _kill_children_after_exit(self):
        """The function's own child processes would keep both pipes open."""
        self.process.wait()
        with contextlib.suppress(ProcessLookupError):
            os.killpg(self.process.pid, signal.SIGKILL)

    @property
    def is_alive(self):
        return self.process.poll() is None

    def receive(self, timeout):
        """Returns the next response once its log is complete, or one of the kind `timed-out` after `timeout` seconds."""
        try:
            return self.responses.get(timeout=timeout)
        except queue.Empty:
            return {"kind": "timed-out"}

    def send(self, request):
        try:
            self.process.stdin.write(json.dumps(request).encode() + b"\n")
            self.process.stdin.flush()
        except BrokenPipeError:
            pass  # The process has exited, and `receive` reports that.

    def kill(self):
        """Ends the process, and reads the rest of its log."""
        self.process.kill()
        self.process.wait()
        self.log_reader.join()


class LocalExecutor(RuntimeExecutor):
    def __init__(self, id, function_version):
        super().__init__(id, function_version)
        self.sandbox = None
        self.load_error = None
        self.env = {}
        self.log_lines = []
        self.reported_lines = 0
        self.lock = threading.Lock()

    def start(self, env_vars):
        config = self.function_version.config
        folder = str(config.code.get_unzipped_code_location())
        self.env = {
            **{name: str(value) for name, value in env_vars.items() if value is not None},
            "LAMBDA_TASK_ROOT": folder,
            "PATH": os.environ["PATH"],
            "HOME": os.environ["HOME"],
            "NODE_COMPILE_CACHE": os.environ["NODE_COMPILE_CACHE"],
            "AWS_EXECUTION_ENV": f"AWS_Lambda_{config.runtime}",
        }
        self.env.pop("LAMBDA_RUNTIME_DIR", None)
        self._load()

    def _load(self):
        """Starts a process, as Lambda does for the first invocation and after one that ended its process.

        If the function doesn't load, this keeps the error for `invoke` to return. Raising the error would lose the log,
        because LocalStack sends a log to CloudWatch only when `invoke` returns a result.
        """
        self.sandbox = Sandbox(self.env["LAMBDA_TASK_ROOT"], self.env, self.log_lines)
        response = self.sandbox.receive(INIT_SECONDS)
        if response["kind"] == "ready":
            return
        self.stop()
        message = f"the function did not load: {response['kind']}"
        self.log_lines.append(message + "\n")
        self.load_error = response.get("error") or {
            "errorType": "Runtime.ExitError",
            "errorMessage": message,
        }

    def stop(self):
        if self.sandbox is not None:
            self.sandbox.kill()
        self.sandbox = None

    def invoke(self, payload):
        with self.lock:
            is_running = self.sandbox is not None and self.sandbox.is_alive
            if not is_running and self.load_error is None:
                self._load()
            start = time.time()
            is_error, body = self._run_invocation(payload)
            milliseconds = (time.time() - start) * 1000
            # These include the lines that the module has printed while it loaded.
            lines = self.log_lines[self.reported_lines :]
            self.reported_lines += len(lines)
            return InvocationResult(
                payload["invoke-id"],
                body.encode(),
                is_error,
                self._format_log(payload["invoke-id"], lines, milliseconds),
            )

    def _run_invocation(self, payload):
        """Returns whether the invocation failed, and the body of its response."""
        if self.load_error is not None:
            error, self.load_error = self.load_error, None
            return True, json.dumps(error)
        request, seconds = payload["invoke-id"], self.function_version.config.timeout
        self.sandbox.send(
            {
                "id": request,
                "arn": payload["invoked-function-arn"],
                "payload": payload["payload"] or "{}",
                "trace": payload.get("trace-id") or "",
                "deadline": int((time.time() + seconds) * 1000),
            }
        )
        response = self.sandbox.receive(seconds)
        if response.get("hasExited"):
            self.stop()
        if response["kind"] in ("returned", "threw"):
            return response["kind"] == "threw", response["body"]
        self.stop()
        return True, json.dumps(self._build_runtime_error(request, response["kind"], seconds))

    @staticmethod
    def _build_runtime_error(request, kind, seconds):
        if kind == "exited":
            name, message = "Runtime.ExitError", "Runtime exited without providing a reason"
        else:
            name, message = "Sandbox.Timedout", f"Task timed out after {seconds:.2f} seconds"
        return {"errorType": name, "errorMessage": f"RequestId: {request} Error: {message}"}

    def _format_log(self, request, log_lines, milliseconds):
        version = self.function_version.id.qualifier
        return (
            f"START RequestId: {request} Version: {version}\n"
            + "".join(log_lines)
            + f"END RequestId: {request}\n"
            + f"REPORT RequestId: {request}\tDuration: {milliseconds:.2f} ms\n"
        )

    def get_logs(self):
        return "".join(self.log_lines)

    def get_address(self):
        return "127.0.0.1"

    def get_endpoint_from_executor(self):
        return "127.0.0.1"

    def get_runtime_endpoint(self):
        return "http://127.0.0.1:0"

    @classmethod
    def prepare_version(cls, function_version):
        if function_version.config.code:
            function_version.config.code.prepare_for_execution()

    @classmethod
    def cleanup_version(cls, function_version):
        pass


class LocalExecutorPlugin(RuntimeExecutorPlugin):
    name = "local"

    def load(self, *args, **kwargs):
        return LocalExecutor
