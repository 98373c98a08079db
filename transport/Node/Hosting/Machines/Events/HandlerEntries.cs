using DEngine.Network.Service;
using DEngine.Protocol.Services;

namespace DEngine.Events;

internal static class HandlerEntries
{
    /// <summary>Writes one of the engine's own entries for a service into the log.</summary>
    /// <param name="service">Of the node.</param>
    /// <param name="name">Of the state machine.</param>
    /// <param name="command">What to write.</param>
    /// <param name="term">See <see cref="RequestContext.Fence"/>.</param>
    /// <param name="cancellationToken">Stops the waiting.</param>
    /// <exception cref="DEngineException">It has not taken effect, or may not have.</exception>
    public static async Task<ServiceReply> SendAsync(StoreService service, string name, ServiceCommand command, long term, CancellationToken cancellationToken)
    {
        var form = new ReplyForm<byte[]>(static reply => reply.ToArray()) { Machine = name };
        byte[] answer = await service.ExecuteAsync(RequestContext.Embedded with { Fence = term }, command.Encode(NamePrefix.Of(name)), form, cancellationToken)
            .ConfigureAwait(false);
        return ServiceReply.TryRead(answer)
            ?? throw new InvalidRequestException("The leader runs a DEngine release that does not support replicated services. Update every node.");
    }
}
