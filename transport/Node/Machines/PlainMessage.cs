using System.Diagnostics.CodeAnalysis;
using DEngine.Core.StateMachine.Services;
using DEngine.Network.Service;
using DEngine.Protocol.Messages;
using DEngine.Protocol.Services;

namespace DEngine.StateMachines;

/// <summary>
/// A command or query that a remote caller has been authorized to send. It accepts and returns JSON in the plain form, which callers use, and
/// converts it to and from the form that the log stores. See <see cref="MessageFormat"/>.
/// </summary>
internal sealed class PlainMessage(ServiceGateway gateway, RequestContext context, string service, MessageType type)
{
    public bool IsQuery => type.Role == MessageRole.Query;

    /// <summary>
    /// Converts stored JSON to the plain form. JSON that this release of the application cannot read, because another release wrote it, is returned as it is
    /// stored.
    /// </summary>
    [SuppressMessage("Design", "CA1031", Justification = "The application's constructors may throw anything, and the command has already been applied.")]
    public static ReadOnlyMemory<byte> PlainOf(MessageFormat? format, ReadOnlyMemory<byte> stored)
    {
        try
        {
            return format is null ? stored : format.WritePlain(format.Read(stored.Span));
        }
        catch (Exception unfit) when (unfit is not OutOfMemoryException)
        {
            return stored;
        }
    }

    public async Task<ReadOnlyMemory<byte>> QueryAsync(byte[] json, ReadConsistency? consistency, CancellationToken cancellationToken) =>
        ((ServiceResponse.Result)await gateway.ReadAsync(context, new ServiceRead.Query(service, type.Name, json), consistency, cancellationToken)
            .ConfigureAwait(false)).Json;

    /// <param name="json">The command.</param>
    /// <param name="idempotencyKey">The idempotency key, or an empty string for none.</param>
    /// <param name="cancellationToken">Cancels the wait.</param>
    public async Task<ReadOnlyMemory<byte>> SendAsync(byte[] json, string idempotencyKey, CancellationToken cancellationToken)
    {
        var call = new ServiceCommand.Call(type.Name, idempotencyKey, ServiceGateway.WriteStored(type, ServiceGateway.ReadPlain(type, json)), IsRemote: true);
        return PlainOf(type.ReplyFormat, await gateway.SendAsync(context, service, call, cancellationToken).ConfigureAwait(false));
    }
}
