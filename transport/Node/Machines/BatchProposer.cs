using DEngine.Core.StateMachine.Named;
using DEngine.Events;
using DEngine.Network.Service;
using DEngine.Protocol.Client;
using DEngine.Protocol.Services;
using DEngine.Threads;

namespace DEngine.StateMachines;

/// <summary>Proposes batches of commands to one state machine. A batch is one operation of the node's session, so a retry is applied once.</summary>
internal sealed class BatchProposer(StoreService service, HostedMachine hosted, RequestContext context, int bytesMax)
{
    private readonly ReplyForm<byte[]> _reply = new(static reply => reply.ToArray()) { Machine = hosted.Name };

    public async Call<IReadOnlyList<ReadOnlyMemory<byte>>> ProposeAsync(IReadOnlyList<ReadOnlyMemory<byte>> commands, CancellationToken cancellationToken)
    {
        Validate(commands);
        int count = commands.Count;
        CommandBuffer batch = CommandBatch.Encode(hosted.Prefix, commands);
        ReplyForm<byte[]> form = HandlerFlow.Machine is { } sender ? _reply with { Sender = sender } : _reply;
        byte[] kept = await service.ExecuteAsync(context, batch, form, cancellationToken).ConfigureAwait(false);
        return NamedStateMachine.TryReadReply(kept, out ReadOnlyMemory<byte> replies) ? BatchReplies.Split(replies, count) : throw ErrorIn(kept);
    }

    private static UnknownOutcomeException ErrorIn(byte[] kept)
    {
        if (ServiceReply.TryRead(kept) is { Status: ServiceStatus.Deferred } deferred) return new UnknownOutcomeException(deferred.Text);
        return new UnknownOutcomeException(
            $"The batch was applied, but its replies were discarded because together they were larger than {NamedStateMachine.ReplyBytesMax} bytes, "
            + $"counting {BatchReplies.OverheadBytes} extra bytes for each. Send smaller batches, or return smaller replies and read the rest with a query.");
    }

    private void Validate(IReadOnlyList<ReadOnlyMemory<byte>> commands)
    {
        ArgumentNullException.ThrowIfNull(commands);
        if (hosted.Service is not null)
        {
            throw new InvalidRequestException($"The state machine \"{hosted.Name}\" does not accept batches, because it is a ReplicatedService or a "
                + "JsonStateMachine. Send its commands one by one, or define a command that contains several items.");
        }

        if (commands.Count == 0) throw new InvalidRequestException("The batch is empty. It must contain at least one command.");
        if (commands.Count > CommandBatch.CommandsMax)
        {
            throw new InvalidRequestException(
                $"The batch is too large: it has {commands.Count} commands, and at most {CommandBatch.CommandsMax} are allowed. Split it into smaller batches.",
                ErrorCodes.TooLarge);
        }

        long bytes = CommandBatch.SizeOf(commands);
        if (bytes > bytesMax)
        {
            throw new InvalidRequestException(
                $"The batch is too large: it has {bytes} bytes, counting {CommandBatch.OverheadBytes} extra bytes for each command, and at most {bytesMax} "
                + "are allowed (raft.limits.max_value_bytes). Split it into smaller batches.",
                ErrorCodes.TooLarge);
        }
    }
}
