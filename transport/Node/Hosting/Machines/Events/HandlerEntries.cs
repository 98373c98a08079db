using DEngine.Network.Service;
using DEngine.Protocol.Services;

namespace DEngine.Events;

internal static class HandlerEntries
{
    /// <summary>Writes a handler's progress or removal into the log.</summary>
    /// <param name="service">Of the node.</param>
    /// <param name="name">Of the state machine.</param>
    /// <param name="command">What to write.</param>
    /// <param name="term">See <see cref="RequestContext.Fence"/>.</param>
    /// <param name="cancellationToken">Stops the waiting.</param>
    /// <exception cref="DEngineException">It has not taken effect, or may not have.</exception>
    public static async Task WriteAsync(StoreService service, string name, ServiceCommand command, long term, CancellationToken cancellationToken)
    {
        var form = new ReplyForm<byte[]>(static reply => reply.ToArray()) { Machine = name };
        byte[] answer = await service.ExecuteAsync(RequestContext.Embedded with { Fence = term }, command.Encode(NamePrefix.Of(name)), form, cancellationToken)
            .ConfigureAwait(false);
        if (ServiceReply.TryRead(answer) is not { } reply) throw new InvalidRequestException("The leader runs a release without services. Update every node.");
        if (reply.Status != ServiceStatus.Ok) throw new UnknownOutcomeException(reply.Text);
    }
}
