using Google.Protobuf;
using Grpc.Core;

namespace DEngine.Etcd.Gateway;

/// <summary>Writes the responses of a stream, each as a line <c>{"result":{…}}</c> that is flushed immediately.</summary>
internal sealed class ResponseLines<T>(ServerCallContext call) : IServerStreamWriter<T>
    where T : class
{
    public WriteOptions? WriteOptions { get; set; }

    public Task WriteAsync(T message) => WriteAsync(message, call.CancellationToken);

    public Task WriteAsync(T message, CancellationToken cancellationToken) =>
        GatewayResponses.WriteLineAsync(call.GetHttpContext(), "result", json => ProtoJsonWriter.WriteFields(json, (IMessage)message), cancellationToken);
}
