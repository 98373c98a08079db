using System.Text.Json;
using DEngine.Core.StateMachine.Services;
using DEngine.Events;
using DEngine.Network.Service;
using DEngine.Protocol.Messages;
using DEngine.Protocol.Services;
using DEngine.Services;
using DEngine.Threads;

namespace DEngine.StateMachines;

/// <summary>The channel to a service from inside a node's process. It only translates calls for the <see cref="ServiceGateway"/>.</summary>
internal sealed class EmbeddedServiceChannel(ServiceGateway gateway, string name, RequestContext context) : IServiceChannel
{
    public string Name => name;

    /// <summary>
    /// How long a reader waits for events in one request. New events wake the reader, so it uses this timeout only to notice that its node has left the
    /// cluster.
    /// </summary>
    public TimeSpan EventWait => TimeSpan.FromSeconds(5);

    /// <param name="gateway">The node's gateway.</param>
    /// <param name="name">The service's name.</param>
    /// <param name="json">The serializer options, or null to use the service's own.</param>
    /// <param name="fence">See <see cref="RequestContext.Fence"/>.</param>
    public static IServiceClient ClientOf(ServiceGateway gateway, string name, JsonSerializerOptions? json, long fence)
    {
        _ = NamePrefix.Of(name);
        var channel = new EmbeddedServiceChannel(gateway, name, RequestContext.Embedded with { Fence = fence });
        return new ServiceClient(channel, json ?? gateway.TryFind(name)?.Json);
    }

    public byte[] Write(string name, object message, JsonSerializerOptions json) =>
        gateway.TryFind(Name)?.Messages.Find(message.GetType()) is MessageType type
            ? ServiceGateway.WriteStored(type, message)
            : JsonSerializer.SerializeToUtf8Bytes(message, json.GetTypeInfo(message.GetType()));

    public Call<ReadOnlyMemory<byte>> SendAsync(string message, string idempotencyKey, byte[] json, CancellationToken cancellationToken) =>
        gateway.SendAsync(context, name,
            new ServiceCommand.Call(message, idempotencyKey, json, IsRemote: false) { IsFromHandler = HandlerFlow.Machine == name }, cancellationToken);

    public Task<ServiceResponse> ReadAsync(ServiceRead read, ReadConsistency? consistency, CancellationToken cancellationToken) =>
        gateway.ReadAsync(context, read, consistency, cancellationToken);
}
