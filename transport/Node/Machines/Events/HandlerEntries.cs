using DEngine.Network.Service;
using DEngine.Protocol.Services;

namespace DEngine.Events;

internal static class HandlerEntries
{
    /// <summary>Writes one of the engine's own entries for a service into the log.</summary>
    /// <param name="service">The node's request service.</param>
    /// <param name="name">The name of the state machine.</param>
    /// <param name="command">The command to write.</param>
    /// <param name="term">See <see cref="RequestContext.Fence"/>.</param>
    /// <param name="cancellationToken">Cancels the wait.</param>
    /// <exception cref="DEngineException">The command has not taken effect, or its outcome is unknown.</exception>
    public static async Task<ServiceReply> SendAsync(StoreService service, string name, ServiceCommand command, long term, CancellationToken cancellationToken)
    {
        var form = new ReplyForm<byte[]>(static reply => reply.ToArray()) { Machine = name };
        byte[] response = await service.ExecuteAsync(RequestContext.Embedded with { Fence = term },
            command.Encode(NamePrefix.Of(name)), form, cancellationToken)
            .ConfigureAwait(false);
        return ServiceReply.TryRead(response)
            ?? throw new InvalidRequestException("The leader runs a DEngine release that does not support replicated services. Update every node.");
    }
}
