"""Patches LocalStack to run without Docker. The patches use internals of 2026.3.0, so keep that version pinned."""

import os
import tempfile
import threading

from localstack.runtime import hooks


@hooks.on_infra_start()
def listen_on_loopback():
    """Binds 127.0.0.1. LocalStack's Twisted server takes only the port from GATEWAY_LISTEN and would bind 0.0.0.0."""
    from twisted.internet import endpoints

    original = endpoints.TCP4ServerEndpoint

    def on_loopback(reactor, port, backlog=50, interface=""):
        return original(reactor, port, backlog, interface or "127.0.0.1")

    endpoints.TCP4ServerEndpoint = on_loopback


@hooks.on_infra_start()
def forward_dynamodb():
    """Forwards DynamoDB requests to LOCALEXEC_DDB. LocalStack would otherwise download and start DynamoDB Local."""
    url = os.environ["LOCALEXEC_DDB"]
    from localstack.aws.forwarder import AwsRequestProxy
    from localstack.services.dynamodb.server import DynamodbServer
    from localstack.services.dynamodbstreams.v2.provider import DynamoDBStreamsProvider

    original = DynamodbServer.__init__

    def init(self, *args, **kwargs):
        original(self, *args, **kwargs)
        self.proxy = AwsRequestProxy(url)

    DynamodbServer.__init__ = init
    DynamodbServer.url = property(lambda self: url)
    DynamodbServer.start_dynamodb = lambda self: True
    DynamodbServer.stop_dynamodb = lambda self: None
    DynamodbServer.is_up = lambda self: True
    DynamoDBStreamsProvider.modify_stream_arn_for_ddb_local = lambda self, arn: arn


@hooks.on_infra_start()
def lock_table_schemas():
    """Lets one thread at a time use the cache of table schemas, which is not thread-safe.

    Each query of an index reads this cache, whose entries expire after 20 seconds. Parallel queries then all replace the
    same entry. If one is interrupted halfway, the cache's list keeps a key that its dictionary has lost. From then on,
    every query of an index fails with a KeyError, which the client sees as InternalError.
    """
    from localstack.services.dynamodb.utils import SchemaExtractor

    lock = threading.RLock()

    def with_lock(original):
        def call(*args, **kwargs):
            with lock:
                return original(*args, **kwargs)

        return staticmethod(call)

    SchemaExtractor.get_table_schema = with_lock(SchemaExtractor.get_table_schema)
    SchemaExtractor.invalidate_table_schema = with_lock(SchemaExtractor.invalidate_table_schema)


@hooks.on_infra_start()
def store_objects_in_tmpdir():
    """Stores S3 objects in TMPDIR, which is deleted on stop. LocalStack would leave /tmp/localstack-s3-storage behind."""
    from localstack.services.s3.storage.ephemeral import EphemeralS3ObjectStore

    original = EphemeralS3ObjectStore.__init__

    def init(self, root_directory=None):
        original(self, os.path.join(tempfile.gettempdir(), "s3"))

    EphemeralS3ObjectStore.__init__ = init
