using Google.Protobuf;
using Grpc.Core;

namespace DEngine.Etcd.Gateway;

/// <summary>The answers of a stream, each a line <c>{"result":{…}}</c> that leaves at once.</summary>
internal sealed class ResponseLines<T>(ServerCallContext call) : IServerStreamWriter<T>
    where T : class
{
    public WriteOptions? WriteOptions { get; set; }

    public Task WriteAsync(T message) => WriteAsync(message, call.CancellationToken);

    public Task WriteAsync(T message, CancellationToken cancellationToken) =>
        GatewayAnswers.WriteLineAsync(call.GetHttpContext(), "result", json => ProtoJsonWriter.WriteFields(json, (IMessage)message), cancellationToken);
}
