using DEngine.Core.StateMachine.Durable;
using DEngine.Core.StateMachine.Locks;
using DEngine.Core.StateMachine.Named;
using DEngine.Network.Requests;
using DEngine.Network.Service;
using DEngine.Protocol.Client;

namespace DEngine.StateMachines;

/// <summary>Interprets the outcomes of the commands that are proposed to one state machine as bytes.</summary>
internal sealed class MachineReplies(HostedMachine machine) : IReplyInterpreter<ReadOnlyMemory<byte>>
{
    public ReplyForm<ReadOnlyMemory<byte>> Form => field ??= new(static reply => reply.ToArray()) { Machine = machine.Name, Interpreter = this };

    public ReadOnlyMemory<byte> Unwrap(ReadOnlyMemory<byte> reply, CommandBuffer command) =>
        NamedStateMachine.TryReadReply(reply, out ReadOnlyMemory<byte> own) ? own : throw new UnknownOutcomeException(NamedStateMachine.DeferralOf(reply.Span)
            ?? $"The command was applied, but its reply was discarded because it was larger than {NamedStateMachine.ReplyBytesMax} bytes. "
                + "Return a smaller reply, and read the rest with a query.");

    /// <summary>
    /// Classifies a reply. A command that was rolled back counts as the caller's error, as a service's failed command does. A write that has found the database
    /// locked is no error, because it is retried.
    /// </summary>
    public RequestOutcome OutcomeOf(ReadOnlyMemory<byte> reply)
    {
        if (!NamedStateMachine.TryReadReply(reply, out ReadOnlyMemory<byte> own)) return RequestOutcome.UnknownOutcome;
        bool hasFailed = machine.Machine is IDatabaseStateMachine database
            ? !database.TryReadResult(own.Span, out _) && !own.Span.StartsWith(CommitCommand.BusyReply)
            : machine.Service is not null && own.Span is [(byte)'!', ..];
        return hasFailed ? RequestOutcome.InvalidRequest : RequestOutcome.Ok;
    }
}
